/**
 * The contract between the hunt's client and agents: task types, capabilities, payloads and results. Both sides are this
 * program, so values are cast rather than validated, and only here.
 *
 * A payload or result holds at most `filesMax` names, which keeps it small enough for the ledger.
 */

/** Maximum files per task. */
export const filesMax = 100;
/** A task takes no further files once their total size would exceed this. */
export const bytesMax = 32 * 1024 ** 2;

export type TaskType = 'hash' | 'match' | 'quarantine';

/** The capability that each task type requires. */
export const capabilityOf: Readonly<Record<TaskType, string>> = {
  hash: 'hashing',
  match: 'signature_matching',
  quarantine: 'quarantine',
};

/** A directory's files, or a part of them. Names, not paths. */
export interface HashWork {
  readonly directory: string;
  readonly names: readonly string[];
}

export interface HashedFile {
  readonly name: string;
  /** Lower-case hex. */
  readonly sha256: string;
  readonly bytes: number;
}

/** An unreadable file. `why` is the system's error code, such as ENOENT. */
export interface Skipped {
  readonly name: string;
  readonly why: string;
}

export interface HashResult {
  readonly files: readonly HashedFile[];
  readonly skipped: readonly Skipped[];
}

export interface MatchWork {
  readonly directory: string;
  readonly files: readonly HashedFile[];
}

/** Why a file is suspected. */
export type Suspicion = 'hash' | 'name' | 'eicar';

/** A suspected file. The fleet votes on it, and it is the payload of the quarantine task. */
export interface Finding {
  readonly path: string;
  readonly sha256: string;
  readonly suspicion: Suspicion;
  /** The label from the indicator list. */
  readonly label: string;
}

export interface MatchResult {
  readonly findings: readonly Finding[];
  readonly skipped: readonly Skipped[];
}

export interface QuarantineResult {
  readonly movedTo: string;
}

interface Payloads {
  readonly hash: HashWork;
  readonly match: MatchWork;
  readonly quarantine: Finding;
}

interface Results {
  readonly hash: HashResult;
  readonly match: MatchResult;
  readonly quarantine: QuarantineResult;
}

export type PayloadOf<T extends TaskType> = Payloads[T];
export type ResultOf<T extends TaskType> = Results[T];

export function readPayload<T extends TaskType>(_type: T, payload: unknown): PayloadOf<T> {
  return payload as PayloadOf<T>;
}

export function readResult<T extends TaskType>(_type: T, result: unknown): ResultOf<T> {
  return result as ResultOf<T>;
}

/** The finding in a proposal's data. */
export function readFinding(data: unknown): Finding {
  return data as Finding;
}
