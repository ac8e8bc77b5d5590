/** One use of a step or wait in an attempt: the promise that the handler holds, and what the journal knows of the work behind it. */
import type { JournalEntry } from '../../../domain/workflows/workflows-model.ts';
import type { FailureClass } from '../../../domain/base/failure-class.ts';
import type { StepKind, TryRecord } from '../../../domain/workflows/step-kinds.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { Cancelled } from '../../../values/errors/cancelled.ts';
import type { CodePlace } from './places.ts';
import type { StepScope } from './step-scope.ts';
import { TrackedPromise, type PromiseUse } from './tracked-promise.ts';
import type { ErrorClass } from '../steps.ts';
import type { ValueToSave } from '../../../runtime/agent/reports/stored-changes.ts';
import type { AsyncContext } from '../../tasks/own-context.ts';
import type { OpenWait } from '../../../domain/workflows/waits.ts';
import type { Declaration } from './declaration.ts';

/** One call of a step's function. */
export type StepTry = StepScope<Operation>;

export type Value = ValueToSave;

/** What the handler gets. */
export type StepOutcome = { readonly value: unknown } | { readonly error: unknown };

/** Why a failure is final: its error is an answer, a given count is used up, or the default tries have run out. */
export type Finality = 'answer' | 'counted' | 'exhausted';

/** How an operation ended in this attempt. */
export interface End {
  readonly outcome: StepOutcome;
  /** What is saved, or null if later attempts derive the outcome from what stays unread. */
  readonly record: EndRecord | null;
  /** Stored with the record. */
  readonly changes?: Pick<Changes, 'read' | 'cancel' | 'answers' | 'accepted' | 'sentMany'>;
  /** Estimated size of the record's value. */
  readonly bytes?: number;
  /**
   * When the record is stored.
   * - `first`: before the handler gets the outcome.
   * - `beforeEffects`: before the next step runs.
   * - `lazily`: with the next write, because any attempt would come to the same outcome. Beside other work it means `beforeEffects`.
   * - `withNextStep`: with the result of the next step, or before anything else. Only for a sleep without a record of its beginning.
   * - `ifHandled`: only if the handler awaits this failure and goes on.
   */
  readonly stored: 'first' | 'beforeEffects' | 'lazily' | 'withNextStep' | 'ifHandled';
  /** The try whose output the record keeps. */
  readonly writer?: StepTry | undefined;
}

export interface EndRecord extends Pick<JournalEntry, 'message' | 'tries' | 'mark' | 'hasErrors'> {
  readonly value: unknown;
  readonly marks?: string | undefined;
  /** The codec has already checked the value. */
  readonly isChecked?: true | undefined;
  /** A failed step's record has a name of its own, so that the step's name can be used again. */
  readonly isFailure?: true;
}

/** What an operation waits for while it runs no code. */
export interface PendingWait {
  /** What a suspension stores of it. */
  readonly listed: OpenWait;
  /** Ledger time at which it ends if nothing else has ended it. */
  readonly until?: number | undefined;
  /** The handler has given `until` itself, so it does not depend on when the wait began. */
  readonly isDate?: boolean;
  /** The types of sent messages that end it. */
  readonly types?: 'any' | readonly string[];
  /** The keys of its open children or vote. */
  readonly keys?: () => readonly string[];
  /** Ledger time of the message that ends it, or null if the attempt has none yet. */
  readonly arrivedAt?: () => number | null;
  /** A cancellation ends it no earlier than this ledger time, which is infinite while its cancelled children have yet to end. */
  readonly stoppedAt?: () => number;
  /** Whether it ends by itself although the task is cancelled: its children have all completed, or its step has been cut off. */
  readonly outlastsCancellation?: () => boolean;
  /** Ledger time until which a cancellation waits for it as for a running step, or 0. */
  readonly awaitedUntil?: () => number;
  /** How it ends with `Cancelled`, if that has more than the error. */
  readonly cancelledEnd?: (error: Cancelled) => End;
  /** The task suspends for it, and wakes at once. */
  readonly isForReplay?: true;
  /** The record of its beginning, which is not written if it ends at once. */
  readonly beginning?: Pick<Value, 'value' | 'tookMs'>;
  /** The pause between two tries of a step. Its outcome is nothing that the handler sees. */
  readonly isPause?: true;
  /** A sleep for which the attempt stays. */
  readonly isShort?: boolean;
  /** Whether such a sleep needs no record of its beginning so far. */
  readonly isUnrecorded?: () => boolean;
  /** The leader may wake the task before that pause is over, for an extra try. */
  readonly mayEndEarly?: boolean;
}

/** How one kind of step does its work. */
export interface Behaviour {
  readonly kind: StepKind;
  /** Whether a value without a journal entry, as format 3 has it, is an outcome. Default true. */
  readonly hasEnded?: (value: unknown) => boolean;
  /** The outcome that a recorded end gives. */
  readonly replay: (saved: SavedValue, operation: Operation) => StepOutcome | Promise<StepOutcome>;
  /** Does the work. It throws only for bad input, before any effect. */
  readonly run: (operation: Operation) => Promise<End>;
  /** Copies its arguments, if it is held and so runs only after the handler has gone on. Never throws. */
  readonly readAhead?: (() => void) | undefined;
  /** Throws or rejects as `run` would for bad input, and has no effect. */
  readonly checkInput?: (() => unknown) | undefined;
  /** The address of a `send` or `request` as a text, or undefined if it is bad input. */
  readonly recipient?: string | undefined;
  /** A `send` names the definition of an actor. */
  readonly isToActor?: boolean;
  /** The digest of the type and data of an `ask`. */
  readonly subject?: string | undefined;
  /** The types of message that a `receive` takes. */
  readonly messageTypes?: 'any' | readonly string[];
  /** Whether this record of another name could be that of the same `receive`, `ask` or `call`. */
  readonly resembles?: (saved: SavedValue) => boolean;
  readonly cancellable?: boolean | undefined;
  readonly declared?: Declaration | undefined;
  /** The classes that a stored error may get back. */
  readonly errors?: readonly ErrorClass[] | undefined;
  /** Withdraws a wait, or ends a step in the pause between two tries. */
  readonly signal?: AbortSignal | undefined;
  /** `signal` is the option of a step, and so also aborts a running try. One that a library has added does not. */
  readonly abortsTries?: boolean;
  readonly atMostOnce?: boolean | undefined;
  /** A short sleep, after which a step may run before either has a record. See `short-sleeps.ts`. */
  readonly mayLackRecord?: boolean;
  /** A cancellation gives this step neither a grace nor a further try, as it does a model call. */
  readonly stopsAtOnce?: boolean;
  /**
   * A wait that a library keeps open beside the handler's own code, which must run as it would without it. It never suspends the task by
   * itself, and has a record only if its message comes. When it is withdrawn, it stays unsettled.
   */
  readonly isBackground?: boolean;
  /** A library acts on its outcome, or did so in an earlier attempt. Its message is not lost, even if no step or wait follows. */
  readonly isUsedByLibrary?: boolean;
}

/**
 * An operation begins as `held`, and reaches `settled` through `replaying`, or through `running` and `finished`.
 * - `held`: the handler has begun it, and it has had no effect.
 * - `replaying`: it has a recorded outcome, which waits for its turn.
 * - `running`: its function runs, or it prepares a wait or its outcome.
 * - `waiting`: it waits for a time, a message, children or a vote.
 * - `finished`: it has a new outcome, which waits for its order, its commit and its turn.
 * - `settled`: the handler has its outcome.
 * - `dropped`: it was given up, and its promise never settles.
 */
type OperationState = 'held' | 'replaying' | 'running' | 'waiting' | 'finished' | 'settled' | 'dropped';

export class Operation implements PromiseUse {
  /** The name of its record. That of an inner step may begin with the name of its outer step. */
  readonly name: string;
  readonly behaviour: Behaviour;
  /** The try of the step that it runs in, if any. */
  readonly scope: StepTry | null;
  readonly promise: TrackedPromise;
  state: OperationState = 'held';
  /** Only if it was held: the async context of the code that has begun it. */
  context: AsyncContext | undefined;
  isObserved = false;
  awaits = 0;
  callbacks = 0;
  listener: PromiseUse['listener'];
  /** The operation that nothing awaited, and whose `catch` or `finally` has led to this one. */
  chainedTo: Operation | null = null;
  /** From 1. A name is used again after its step has failed. */
  use = 1;
  /** The record of its beginning, if an earlier attempt saved one. */
  saved: SavedValue | undefined;
  /** How many ends had been delivered in its scope, in this attempt, when it began. */
  deliveries = 0;
  /** The highest order that had been delivered when it began, as it is or will be recorded. */
  after = 0;
  /** Ledger time. */
  startedAt = 0;
  /** How much earlier it would have begun, or ended if it has, had an agent been free all the time. See `catch-up.ts`. */
  lagMs = 0;
  /** I/O outside steps or a timer led to it while other work was open. */
  isUnprompted = false;
  /** If it `isUnprompted`: the oldest step that was running then. */
  beside: string | undefined;
  /** It is the first work after a failure that this attempt has stored. */
  followsFailure = false;
  /** It had no record when it began although later work had, so a deployment has added it. */
  isAdded = false;
  /** It was added before work that had ended when the task was cancelled. It runs, so that the replay reaches that work's cleanup. */
  precedesCancellation = false;
  /** It is the first effect after a caught failure, or continues that with `cancellable: false`. It may be a refund, so a cancellation spares it. */
  isCompensation = false;
  /** The commit that keeps a cancellation from stopping it, unless that is refused. An undo is its own. */
  shield: Operation | undefined;
  /** Only in a run that has declared something: its failure makes the undos run if it leaves the handler. */
  isFinal = false;
  /** Its branch has gone on from a failure. */
  isPastFailure = false;
  /** A retry with `finish` has named it, or an operation that has led to it. */
  isFinishing = false;
  /** It is the next effect after a compensation, and is not spared. */
  followsCompensation = false;
  /** A try of this step, or of the step after this sleep, may have had its effect without an outcome. See `cut-off-steps.ts`, and `seeksOutcome`. */
  isCutOff = false;
  /** A lost attempt cannot have got past it: this one has stored its outcome, or an outcome that has led to it. */
  isPastLoss = false;
  /** Only if the task was cancelled when it began. */
  place: CodePlace | undefined;
  /** Null unless it is `waiting`. */
  wait: PendingWait | null = null;
  /** The latest call of a step's function. */
  running: StepTry | null = null;
  /** The calls of its function that have timed out and still run, each with the ledger time of its timeout. */
  timedOutTries: Map<Promise<void>, number> | undefined;
  /** Resolved when a step can have no further effect, if anything waits for that. */
  closing: PromiseWithResolvers<void> | undefined;
  /** Stops its timer. */
  release: (() => void) | undefined;
  /** Removes the listener from its signal. */
  stopListening: (() => void) | undefined;
  /** Of a step that has failed before: what each record of its tries passes on. */
  tryCount: Pick<TryRecord, 'since' | 'uncounted' | 'invalid'> | undefined;
  /** The worst class of a step's failed tries, including those of earlier attempts once it runs. A try that was cut off has none. */
  worstClass: FailureClass | undefined;
  /** Set if it has failed, and no retry of its task may run it again. */
  finality: Finality | undefined;
  /** The latest record of a step's tries that this attempt has written. */
  tryRecord: TryRecord | undefined;
  /** This attempt has recorded its beginning. */
  isRecorded = false;
  /** It was waiting when its parked handler's task suspended. */
  hasSuspended = false;
  hasRecordedEnd = false;
  hasFailed = false;
  /** It is a `start` or a wait that has not begun, because its input is bad or the leader has refused it. */
  isRefused = false;
  /** It has thrown `Cancelled`, or was withdrawn. */
  wasInterrupted = false;
  #resolve!: (value: unknown) => void;
  #reject!: (error: unknown) => void;

  constructor(name: string, behaviour: Behaviour, scope: StepTry | null) {
    this.name = name;
    this.behaviour = behaviour;
    this.scope = scope;
    this.promise = TrackedPromise.of(this, (resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  get kind(): StepKind {
    return this.behaviour.kind;
  }

  /** An earlier attempt has stored its beginning. */
  get isFromEarlierAttempt(): boolean {
    return this.saved !== undefined || this.hasSuspended;
  }

  /** Unique within a task, and the same in every attempt. */
  get id(): string {
    return `${this.use}:${this.name}`;
  }

  get isShielded(): boolean {
    return this.shield?.hasFailed === false;
  }

  get isOpen(): boolean {
    return this.state !== 'settled' && this.state !== 'dropped';
  }

  /** The option `signal` of a step, once that is aborted. */
  get abortedSignal(): AbortSignal | null {
    const { signal, abortsTries } = this.behaviour;
    return abortsTries === true && signal?.aborted === true ? signal : null;
  }

  ignores(reason: unknown): boolean {
    return this.behaviour.cancellable === false && reason instanceof Cancelled;
  }

  settle(outcome: StepOutcome): void {
    this.state = 'settled';
    if ('value' in outcome) {
      this.#resolve(outcome.value);
      return;
    }
    this.hasFailed = true;
    // The handler may still await it later, so it is no unhandled rejection yet. The journal reports it if nobody does.
    void Promise.prototype.then.call(this.promise, null, () => undefined);
    this.#reject(outcome.error);
  }
}

/** What a step returns once its attempt is ending: neither a value nor an error, so that no more of the handler runs. */
export function forever(): Promise<never> {
  return new Promise(() => undefined);
}
