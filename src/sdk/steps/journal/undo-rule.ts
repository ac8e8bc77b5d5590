/** What the journal tells the undos of a run, and asks them. `../undo/undos.ts` implements it. */
import type { AttemptBlame, SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { End, Operation, StepOutcome } from './operation.ts';

/** Why an actor's call ends without a result. */
export interface CallRejection {
  readonly error: unknown;
  /** The default tries of a step or child have run out. */
  readonly isExhausted?: boolean;
}

export interface UndoRule {
  /** An undo is due if the work ends badly, or may become so. */
  readonly hasPending: boolean;
  /** A step with `undo` has been declared, and no commit has succeeded since. */
  readonly isInSaga: boolean;
  /** The operation that begins now is an undo. */
  readonly isBeginningUndo: boolean;
  /** The run is being undone, and will then end. */
  readonly isClosing: boolean;
  /** The handler's end waits for a commit or for undos. */
  readonly holdsEnd: boolean;

  commit(): Promise<unknown>;
  undoAll(): Promise<unknown>;
  /** Gives up the handler, waits for the work in flight, runs the undos, and fails the attempt with this error. */
  close(thrown: unknown, blame: AttemptBlame): void;

  /** An operation of the handler, before the cancellation learns of it. `previous` has led to it. */
  begun(operation: Operation, saved: SavedValue | undefined, previous: Operation | undefined): void;
  /** The error that ends the attempt in place of this operation, or null. `runs`: it is new, and no cancellation stops it. */
  refusalOf(operation: Operation, runs: boolean, previous: Operation | undefined): Error | null;
  /** Whether the operation stays `held` in place of its start, to be given up. */
  withholds(operation: Operation): boolean;
  /** The new outcome of an operation of the handler. Returns what it ends with, or null if that has ended the attempt. */
  finished(operation: Operation, end: End): End | null;
  /** `saved` is its record, if the outcome is replayed. */
  delivered(operation: Operation, outcome: StepOutcome, saved: SavedValue | undefined): void;
  /** Before each turn of the handler's scope. */
  beforeTurn(): void;

  /** The handler has returned. Returns whether its end is taken over. `repeat` is then called if it may end after all. */
  takesReturn(repeat: () => void): boolean;
  /** Like `takesReturn`, for an error that has left the handler. */
  takesError(thrown: unknown, repeat: () => void): boolean;
  /** Why the run may not complete or continue as new, or null. */
  refusalToComplete(): Error | null;
  /** The attempt ends without a result. A running step has no record yet, and may never get one. */
  recordRunning(): void;
}
