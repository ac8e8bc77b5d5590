/**
 * The streams of a fleet, one row for each. The checks of their configuration, the health, `conclave doctor` and the advice in errors
 * follow from the rows. Tests derive from them what the roles in infra/nats/permissions and the guides must list.
 */
import { LEDGER_BYTES_MIN } from '../../domain/capacity/ledger-size.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { snapshotSubjectsOf } from '../ledger/snapshot-subjects.ts';

interface StreamRow {
  /** What messages and `conclave doctor` call it. */
  readonly title: string;
  /** What the fleet loses with it. */
  readonly contents: string;
  readonly name: (subjects: Subjects) => string;
  /** Its only subject. The value stream's ends with the id of that stream. */
  readonly subject: (subjects: Subjects, id: string) => string;
  /** The smallest byte limit that it may have. */
  readonly bytesMin: number;
  /** Whether it is written while it has fewer replicas than the ledger. The fleet is degraded in either case. */
  readonly toleratesFewerReplicas: boolean;
  /** Whether a new fleet cannot start without it. Such streams are created together, with one size. */
  readonly isNeededAtStart: boolean;
  /** The prefix of the subject to which it moves when its ledger is superseded. Null if it can stay. */
  readonly supersededBelow: ((fleet: string) => string) | null;
}

/** In the order of a backup: snapshots must not be newer than the ledger, and the ledger must not name values that the copy lacks. */
export const streamTable = {
  snapshots: {
    title: 'snapshot stream',
    contents: 'everything that was purged from the ledger',
    name: ({ snapshotStream }) => snapshotStream,
    subject: ({ fleet }) => snapshotSubjectsOf(fleet).all,
    bytesMin: LEDGER_BYTES_MIN,
    // Without a new snapshot nothing is purged, so the history keeps the ledger's replicas.
    toleratesFewerReplicas: false,
    isNeededAtStart: true,
    supersededBelow: (fleet) => `_conclave.${fleet}.snapshots`,
  },
  ledger: {
    title: 'ledger stream',
    contents: "the fleet's tasks",
    name: ({ stream }) => stream,
    subject: ({ ledger }) => ledger,
    bytesMin: LEDGER_BYTES_MIN,
    toleratesFewerReplicas: false,
    isNeededAtStart: true,
    // Operators may publish there, so `doctor` can find the stream.
    supersededBelow: (fleet) => `_conclave.${fleet}.inbox`,
  },
  values: {
    title: 'value stream',
    contents: 'large values and idle tasks',
    name: ({ valueStream }) => valueStream,
    subject: ({ values }, id) => values(id),
    bytesMin: 1,
    toleratesFewerReplicas: true,
    isNeededAtStart: false,
    // Its subject has its own id, so it captures nothing of another ledger's fleet.
    supersededBelow: null,
  },
} as const satisfies Record<string, StreamRow>;

export type StreamKind = keyof typeof streamTable;
export const streamKinds = Object.keys(streamTable) as StreamKind[];

/** The order of a restore. Agents begin when they find the ledger, so the other streams must be there first. */
export const ledgerLast: readonly StreamKind[] = [
  ...streamKinds.filter((kind) => kind !== 'ledger'),
  'ledger',
];

export function streamNamesOf(subjects: Subjects): string[] {
  return streamKinds.map((kind) => streamTable[kind].name(subjects));
}

/** The id at the end of a value stream's subject, or a placeholder for messages if the subject has none. */
export function streamIdIn(config: Readonly<Record<string, unknown>>): string {
  return /\.([A-Za-z0-9]+)$/.exec(String(config['subjects']))?.[1] ?? 'ID';
}
