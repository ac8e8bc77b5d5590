/**
 * Checks any of a fleet's streams by its row in `streamTable`: the fields that every stream must have, and whether it is as safe as the
 * ledger. An acknowledged task may be in any of the streams, so the fleet is only as durable as the weakest of them.
 */
import type { FieldProblem } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import type { StreamFault } from '../../domain/health/durability.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { numberAt, objectAt, type Json } from './jetstream-api.ts';
import {
  mismatchesOf,
  mismatchRemedy,
  type DesiredStream,
  type StreamConfig,
  type StreamPlacement,
} from './stream-config.ts';
import { streamIdIn, streamTable, type StreamKind } from './stream-table.ts';

/** How many replicas a stream has, and where they are. */
export interface Replication {
  readonly replicas: number;
  /** The cluster that holds the stream, if the broker names one. */
  readonly cluster?: string;
  /** As configured. */
  readonly placement?: StreamPlacement;
}

export interface StreamCheck {
  readonly subjects: Subjects;
  /** What this process requires of the ledger. */
  readonly desired: DesiredStream;
  /** The ledger as it is, or null if that is unknown. */
  readonly ledger: Replication | null;
}

export interface CheckedFault extends StreamFault {
  /** Whether processes still open the stream, and write to it. */
  readonly isTolerated: boolean;
}

/** `info` is an answer to `STREAM.INFO`. */
export function replicationOf(info: Json): Replication {
  const config = objectAt(info, 'config');
  const { name } = objectAt(info, 'cluster');
  const placement = objectAt(config, 'placement') as StreamPlacement;
  return {
    replicas: numberAt(config, 'num_replicas') ?? 1,
    ...given({
      cluster: typeof name === 'string' && name !== '' ? name : undefined,
      placement: Object.keys(placement).length > 0 ? placement : undefined,
    }),
  };
}

/**
 * Where to create a stream so that it lies with the ledger. Without a placement, JetStream chooses `connectedTo`, the cluster of the
 * requesting client. The cluster is named only if that differs, because a backup that names one cannot be restored in any other.
 */
export function placementLike(
  { cluster, placement }: Replication,
  connectedTo: string | undefined,
): StreamPlacement | undefined {
  const isElsewhere = cluster !== undefined && connectedTo !== undefined && cluster !== connectedTo;
  return isElsewhere ? { ...placement, cluster } : placement;
}

/** What the table requires of a stream that has this configuration, apart from its replicas. */
export function desiredOf(kind: StreamKind, subjects: Subjects, config: StreamConfig): DesiredStream {
  const { name, subject, bytesMin } = streamTable[kind];
  return { stream: name(subjects), subject: subject(subjects, streamIdIn(config)), bytesMax: bytesMin };
}

/** Everything that is wrong with the stream that `info` describes, or null. */
export function streamFaultOf(kind: StreamKind, info: Json, check: StreamCheck): CheckedFault | null {
  const { subjects, ledger } = check;
  const config = objectAt(info, 'config');
  const desired = kind === 'ledger' ? check.desired : desiredOf(kind, subjects, config);
  const { stream } = desired;
  const wrong = mismatchesOf(config, desired);
  const unlike = kind === 'ledger' || ledger === null ? [] : differencesOf(replicationOf(info), ledger);
  const fields: FieldProblem[] = [...wrong, ...unlike];
  if (fields.length === 0) return null;
  const { contents, toleratesFewerReplicas } = streamTable[kind];
  const hasFewer = unlike.some(({ field }) => field === 'num_replicas');
  const edit = `run \`nats stream edit ${stream} ${unlike.map(({ flags }) => flags).join(' ')}\``;
  return {
    stream,
    contents,
    found: fields.map(({ field, message }) => `${field} ${message}`).join('; '),
    remedy: wrong.length === 0 ? edit : mismatchRemedy(stream, config, fields),
    isTolerated: wrong.length === 0 && (toleratesFewerReplicas || !hasFewer),
  };
}

interface Difference extends FieldProblem {
  /** The flags of `nats stream edit` that remove it. */
  readonly flags: string;
}

/** More replicas than the ledger has do no harm. Another cluster or other tags do: the fleet then needs both places. */
function differencesOf(stream: Replication, ledger: Replication): Difference[] {
  const differences: Difference[] = [];
  const note = (field: string, actual: string | number, expected: string | number, flags: string): void => {
    differences.push({ field, message: `is ${actual} and must be ${expected}, like the ledger's`, flags });
  };
  if (stream.replicas < ledger.replicas)
    note('num_replicas', stream.replicas, ledger.replicas, `--replicas=${ledger.replicas}`);
  if (stream.cluster !== undefined && ledger.cluster !== undefined && stream.cluster !== ledger.cluster)
    note('placement.cluster', stream.cluster, ledger.cluster, `--cluster=${ledger.cluster}`);
  const [actual, expected] = [tagsOf(stream), tagsOf(ledger)];
  if (JSON.stringify(actual) !== JSON.stringify(expected)) {
    const flags = expected.length === 0 ? '--tag=""' : expected.map((tag) => `--tag=${tag}`).join(' ');
    note('placement.tags', JSON.stringify(actual), JSON.stringify(expected), flags);
  }
  return differences;
}

/** The server compares tags regardless of case and order. */
function tagsOf({ placement }: Replication): string[] {
  return (placement?.tags ?? []).map((tag) => tag.toLowerCase()).sort();
}
