/** What the ledger says that a reader must do about one attempt. */
import { endStatuses, isOneOf } from '../../domain/base/statuses.ts';
import { OUTPUT_RECORDS_MAX } from '../../domain/output/records.ts';
import type { TaskView } from '../../wire/views/views.ts';
import { isHeldName } from '../../domain/capacity/capacity-wait.ts';
import type { StoredAttempt } from './stored-pieces.ts';
import type { OutputPosition } from './pieces.ts';

/** The part of a task that a reader needs. */
export type OutputFacts = Pick<TaskView, 'status' | 'attempt' | 'attempts' | 'output' | 'storedOutput'>;

export interface AttemptPlan {
  /** Null if the ledger no longer has the attempt and knows of no output. */
  readonly agent: string | null;
  /** The attempt will write nothing more that a reader should get. */
  readonly isOver: boolean;
  /** Number of its last piece that a reader should get, if the ledger knows it. */
  readonly last: number | null;
  /** Pieces up to this number exist and are not withdrawn, so a reader that cannot get them reports a gap. */
  readonly required: number;
  /** Its agent has reported its end, and no output. There is no need to ask it. */
  readonly isSilent: boolean;
  /** Its agent vanished, so nobody knows how much it wrote. */
  readonly isLost: boolean;
  /** Whether a `restart` follows its pieces. `ifWithdrawn`: only if the reader has pieces to withdraw. */
  readonly restart: 'always' | 'ifWithdrawn' | 'never';
  readonly kept: number;
  /** The tries whose pieces are withdrawn although they are among the `kept`. */
  readonly unsaved: readonly number[];
}

export function hasEnded({ status }: OutputFacts): boolean {
  return isOneOf(endStatuses, status);
}

/** `attempt` must not be higher than the task's. `stored` is its record, if the task no longer has that. */
export function planOf(facts: OutputFacts, attempt: number, stored?: StoredAttempt): AttemptPlan {
  const known = facts.attempts.find((each) => each.attempt === attempt);
  const record = facts.output?.find((each) => each.attempt === attempt) ?? stored;
  const { pieces = null, kept = 0, unsaved = [] } = record ?? {};
  const agent = known?.agent ?? record?.agent ?? null;
  const end = known === undefined ? 'forgotten' : known.end;
  const isLatest = attempt === facts.attempt;
  // A stored attempt without a token of its own has no record of its output either.
  const isRecorded = known !== undefined && known.attemptToken > known.fencingToken;
  const isReported = end === 'completed' || end === 'failed' || end === 'suspended';
  const isSilent = isRecorded && isReported && record === undefined;
  const plan = { agent, isSilent, isOver: true, last: pieces, required: kept, isLost: false, kept, unsaved };
  if (isLatest && hasEnded(facts))
    return { ...plan, required: pieces ?? kept, isLost: pieces === null && end === 'lost', restart: 'never' };
  // An attempt that the leader gave up is resumed if its handler turns out to be running, until the next one is assigned.
  if (isLatest && (end === null || end === 'lost' || end === 'returned'))
    return { ...plan, isOver: false, last: null, restart: 'never' };
  // Held results may yet be stored, and keep the output of their steps.
  if (isLatest && facts.status === 'scheduled' && isHeldName(known?.error?.name))
    return { ...plan, isOver: false, restart: 'never' };
  if (end === 'failed' || end === 'timedOut') return { ...plan, restart: 'always' };
  // Do not wait for an agent that is probably dead, only to withdraw what it sends.
  if (end === 'lost') return { ...plan, last: kept, restart: 'always' };
  if (end === 'forgotten') return { ...plan, last: pieces ?? kept, restart: 'ifWithdrawn' };
  return { ...plan, restart: end === 'suspended' && pieces === null ? 'never' : 'ifWithdrawn' };
}

/** Whether a reader cannot have reached the position by these facts. At most, it stands at the start of the next attempt. */
export function isBeyond(facts: OutputFacts, { attempt, number }: OutputPosition): boolean {
  return attempt > facts.attempt + (number === 0 ? 1 : 0);
}

/** The latest attempt whose output a fresh retry has withdrawn, or 0. */
export function lastDiscarded({ output = [], storedOutput }: OutputFacts): number {
  return Math.max(
    output.findLast(({ isDiscarded }) => isDiscarded)?.attempt ?? 0,
    storedOutput?.discarded ?? 0,
  );
}

/** The first attempt from which on the ledger knows of all output. */
export function firstRecorded({ output = [] }: OutputFacts): number {
  return output.length < OUTPUT_RECORDS_MAX ? 1 : (output[0]?.attempt ?? 1);
}

/** Whether only the stored output can tell what this attempt wrote. */
export function isOnlyStored(facts: OutputFacts, attempt: number): boolean {
  return facts.storedOutput !== undefined && attempt < firstRecorded(facts);
}

/** The next attempt that may have written, or else the next one to come. */
export function attemptAfter(facts: OutputFacts, attempt: number): number {
  if (isOnlyStored(facts, attempt + 1)) return attempt + 1;
  const { attempts, output = [] } = facts;
  const later = [...attempts, ...output].map((each) => each.attempt).filter((each) => each > attempt);
  return later.length === 0 ? attempt + 1 : Math.min(...later);
}
