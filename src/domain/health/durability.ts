/**
 * Assesses how durable a broker's acknowledgement is. A client cannot see a server's fsync policy (only the system account and the
 * monitoring port can), so the policy is asserted by an operator, known because we started the server, or unknown. An unknown
 * policy is reported as unknown, never as durable.
 */
import type { RestoreMark } from '../restores/restores-model.ts';
import { problemReason, problemWith, type WorkFinding, type WorkProblem } from '../base/work-problems.ts';

export const fsyncPolicies = ['always', 'lazy'] as const;
/** `always`: an entry is on disk before it is acknowledged. `lazy`: it is flushed later. */
export type FsyncPolicy = (typeof fsyncPolicies)[number];

/** `started`: this program started the server and wrote its configuration. `asserted`: an operator stated the policy. */
export const fsyncSources = ['started', 'asserted'] as const;

export interface Fsync {
  readonly policy: FsyncPolicy;
  readonly source: (typeof fsyncSources)[number];
}

/** What one process sees of the broker that holds the ledger. */
export interface Broker {
  /** Version of the server that this process is connected to, or null if it reports none. */
  readonly version: string | null;
  /** Whether that version is known to retain acknowledged writes, or null if unknown. */
  readonly isSound: boolean | null;
  readonly replicas: number;
  readonly storage: string;
  /** Byte limit of the ledger's stream. */
  readonly bytesMax: number;
  readonly fsync: Fsync | null;
  /** Descriptions of stream settings that break a guarantee. */
  readonly faults: readonly string[];
  /** Describes a second ledger of this fleet, while one answers on the same subject. */
  readonly duplicate?: string;
  /** The mark on the ledger's stream, if `conclave restore` has created it. */
  readonly restore?: RestoreMark;
}

/** What is wrong with the configuration of one of the fleet's streams. */
export interface StreamFault {
  readonly stream: string;
  /** What the fleet loses with the stream. */
  readonly contents: string;
  readonly found: string;
  readonly remedy: string;
}

export function misconfiguredStreams(faults: readonly StreamFault[]): WorkFinding | null {
  const [first] = faults;
  if (first === undefined) return null;
  return {
    subject: first.stream,
    count: faults.length,
    text: faults
      .map(
        ({ stream, contents, found }) =>
          `stream ${stream}, which holds ${contents}, is misconfigured: ${found}`,
      )
      .join('; '),
    remedy: faults.map(({ remedy }) => remedy).join('; '),
  };
}

export const durabilityWords = ['durable', 'unknown', 'at_risk'] as const;

export interface Durability {
  /** `at_risk`: there is a known risk. `unknown`: there is no known risk, but some facts are missing. */
  readonly word: (typeof durabilityWords)[number];
  /** A description of what an acknowledgement guarantees. */
  readonly meaning: string;
  /** Why it is not `durable`. */
  readonly reasons: readonly string[];
}

const notLooked: Durability = {
  word: 'unknown',
  meaning: 'not known',
  reasons: ['the broker has not been checked'],
};

/**
 * `broker` is null if it has not been inspected yet. It describes only the ledger, so `problems` add what the leader has found
 * in all streams, the ledger included.
 */
export function durabilityOf(broker: Broker | null, problems: readonly WorkProblem[] = []): Durability {
  if (broker === null) return notLooked;
  const misconfigured = problemWith('misconfigured_streams', problems);
  const missing = problemWith('missing_replicas', problems);
  const faults = misconfigured === undefined ? broker.faults : [problemReason(misconfigured)];
  const risks = risksOf({ ...broker, faults });
  if (missing !== undefined) risks.push(problemReason(missing));
  const gaps = gapsOf(broker);
  const word = risks.length > 0 ? 'at_risk' : gaps.length > 0 ? 'unknown' : 'durable';
  const meaning =
    misconfigured === undefined
      ? meaningOf(broker)
      : `only as safe as the misconfigured stream ${misconfigured.subject}`;
  return { word, meaning, reasons: [...risks, ...gaps] };
}

function risksOf({ version, isSound, fsync, faults, duplicate }: Broker): string[] {
  const risks = duplicate === undefined ? [...faults] : [duplicate, ...faults];
  if (isSound === false) risks.push(`nats-server ${version ?? ''} may lose acknowledged entries`);
  if (fsync?.policy === 'lazy')
    risks.push('the server acknowledges before it writes to disk: a power cut loses entries');
  return risks;
}

function gapsOf({ isSound, fsync }: Broker): string[] {
  const gaps: string[] = [];
  if (isSound === null) gaps.push('the server does not report its version');
  if (fsync === null) gaps.push('it is unknown whether the server writes to disk before it acknowledges');
  return gaps;
}

function meaningOf({ replicas, storage, fsync }: Broker): string {
  const where = replicas === 1 ? 'one server' : `a majority of ${replicas} servers`;
  if (storage !== 'file') return `in the memory of ${where}`;
  if (fsync === null) return `stored by ${where}; possibly not yet on disk`;
  const when = fsync.policy === 'always' ? 'on the disk of' : 'stored, but not yet on the disk, of';
  return `${when} ${where}${fsync.source === 'asserted' ? ', according to the configuration' : ''}`;
}
