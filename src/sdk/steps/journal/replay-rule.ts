/**
 * What decides how a scope follows its records. The core knows records, order, waits and cancellation. It tells a rule what the scope's
 * code begins, gets and returns, and asks it what may happen next. A rule keeps its own state, has no timers, and stores nothing itself.
 *
 * `../strict` and `../lenient` have the two rules, and `../replay-modes.ts` chooses.
 */
import type { ConclaveError } from '../../../domain/base/errors.ts';
import type { NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { History, RecordedWork } from './history.ts';
import type { Operation, StepOutcome, StepTry, Value } from './operation.ts';
import type { AttemptParts } from './attempt-parts.ts';

/** How long a replay waits for missing work, in case that I/O outside steps comes before it. */
export const GRACE_MS = 3_000;
/** Like `GRACE_MS`, if the record says that I/O outside steps or a timer does. */
export const UNPROMPTED_GRACE_MS = 30_000;

/** One for each attempt. */
export interface ReplayMode {
  /** Called for each scope that has records. */
  ruleFor(scope: ReplayedScope): ReplayRule;
  /** The parts to store with a record that has a journal entry, for the rules of later attempts. */
  notesOn?(record: Value, operation: Operation, parts: AttemptParts): Value[];
}

export interface ReplayedScope {
  readonly parts: AttemptParts;
  /** Null for the handler. */
  readonly step: StepTry | null;
  readonly history: History;
  /** Throws the error for bad input at an operation that is held. */
  readonly reject: (operation: Operation, error: unknown) => void;
}

/** A recorded outcome that the handler waits for. */
export interface ClaimedEnd {
  readonly entry: RecordedWork;
  readonly operation: Operation;
  /** The replay's position when the handler began it. */
  readonly position: number;
  /** Null until it is known: a schema may be asynchronous. */
  outcome: StepOutcome | null;
}

/** What a stalled replay waits for. */
export type Stall =
  /** Work that a deployment has added may lead to what is missing, so the task may suspend. `until` is a ledger time, or infinite. */
  | { readonly awaits: 'addedWork'; readonly until: number }
  /** The handler may be busy with I/O outside steps. `endStall` follows after `ms`, unless that is infinite. */
  | { readonly awaits: 'handler'; readonly ms: number };

/** A sign that the replay has left the recorded path, which the rest of the replay may resolve. */
export interface Doubt {
  readonly isResolved: () => boolean;
  readonly error: () => ConclaveError;
  /** The record that the replay does not follow. Null if the error blames something other than changed code, which other code would not cure. */
  readonly expected: NamedOperation | null;
}

/** Every hook is required, so that each rule has to answer a new one. A hook that does nothing says why. */
export interface ReplayRule {
  readonly history: History;
  /** The highest order that has been delivered, apart from those of added work. */
  readonly position: number;
  /** Whether the code waits for a recorded outcome. */
  readonly hasClaims: boolean;
  /** Whether the code may be on a wrong path, so that a `save` must wait. */
  readonly isInDoubt: boolean;
  /** Whether added work must run in a cancelled task, so that the replay reaches work that needs cleaning up. */
  readonly hasResultAhead: boolean;
  /** Whether an earlier attempt got further than the code has now. */
  isBehind(now: number): boolean;

  // What the code begins.

  /** Any operation, before the calls below. `record` is the name of its record. Returns the error that ends the attempt instead. */
  began(operation: Operation, record: string, cause: Operation | 'start' | null): Error | null;
  /** An operation that has a record. Returns the claim if that record is an outcome of this scope. */
  beganRecorded(operation: Operation, record: string, isPrompted: boolean): ClaimedEnd | null;
  /** An operation that has no record. */
  beganNew(operation: Operation): void;
  /** Whether a step or a new operation must not run yet, or a wait must not be withdrawn yet. */
  holds(operation: Operation): boolean;
  /** The operation is no longer held. */
  starting(operation: Operation): void;
  /** The code withdraws a wait. */
  withdrawing(): void;

  // What it gets.

  /** The recorded outcome to deliver next, or null if there is none or all are held back. */
  next(): ClaimedEnd | null;
  /** The claim that `next` has returned is about to be delivered. */
  take(claim: ClaimedEnd): void;
  /** Any end, recorded or new. */
  delivered(operation: Operation, order: number): void;
  /** The operation is settled or dropped. */
  closed(operation: Operation): void;
  /** Whether a new outcome of this operation must wait for recorded work. */
  blocks(operation: Operation): boolean;
  /** Whether a new outcome of this operation may be delivered during a stall. */
  mayPass(operation: Operation): boolean;

  // When it cannot go on. `next` has returned null.

  /** Null unless the replay is stalled. Then it has those of the new `ends`, earliest first, that `blocks`. */
  blockedAmong(ends: () => Operation[]): Operation[] | null;
  /** `waiting`: the blocked operations, and then those whose new outcomes wait behind them. */
  stall(waiting: readonly Operation[], now: number): Stall;
  /** The handler has had its time. Returns the error that ends the attempt, or null if another turn gets further. */
  endStall(waiting: readonly Operation[]): Error | null;
  /** How long to wait, before a suspension for these waits, for the work that ran beside them. */
  graceBeside(waits: readonly Operation[]): number;
  /** The task suspends for these waits. Returns values to store with that. */
  suspending(waits: readonly Operation[]): Value[];
  /** The error for work that is held outside a stall, or null. `instead` is the first such work. */
  refusal(instead: NamedOperation | null): Error | null;

  // When it ends.

  /** The handler has returned or thrown. While this is true, its end takes no effect, and turns go on. */
  holdsEnd(outcome: StepOutcome): boolean;
  /** The end is about to take effect. `result` is what the handler has returned, if it has. */
  refusalToEnd(instead: NamedOperation | null, result?: unknown): Error | null;
  /** The code has got as far as it will in this attempt. `hasReturned`: the handler has, so it will get no further in any. */
  stopped(hasReturned: boolean): void;
  /** The scope's function has ended, so missing work can no longer change its outcome. */
  release(): void;
  /** The first record ahead that has had an effect or an answer, and that the code has left out. */
  omitted(): RecordedWork | undefined;

  // What the kinds of step and the libraries suspect.

  doubt(doubt: Doubt): void;
  /** The handler is to get a recorded outcome that its code rules out. `what` says why. */
  ruledOut(record: string, what: string): void;
  /** The code is to get the stored failure of a step as this error. */
  restoredFailure(operation: Operation, saved: SavedValue, error: unknown): void;
}
