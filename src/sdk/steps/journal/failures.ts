/**
 * The failures of an attempt's steps. One is stored only when the handler has awaited it and goes on: until then nothing depends on it,
 * and a manual retry may run the step again. Beginning other work is not enough, because a limiter does that while the error is still on
 * its way out of the handler. So that work is held until the end of the turn, and if the handler has thrown by then, it never runs.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { recordKinds, failureName } from '../../../domain/workflows/step-kinds.ts';
import type {
  AttemptBlame,
  SavedValue,
  WorkflowAttempt,
} from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { guardMethods, watchConstructor } from '../../../values/errors/classes.ts';
import { deferralOf } from '../../../runtime/agent/attempts/retry-later.ts';
import { chainOf } from '../../../values/errors/error-chain.ts';
import { IDENTITY } from '../../../values/errors/losses.ts';
import type { StepNames } from './names.ts';
import type { Finality, Operation, StepTry } from './operation.ts';
import { ownRejections } from './unhandled.ts';

/** The value of a failed step's record. */
export interface FailureRecord {
  readonly error?: unknown;
  /** See `lossOf`. */
  readonly lacks?: string;
  /** See `methodsOf`. */
  readonly methods?: readonly string[];
  /** The id of what the handler began next, if anything. */
  readonly next?: string;
  /** The step inside which it failed. */
  readonly outer?: string;
  /** The error is the reason of the step's `signal`. */
  readonly isAborted?: true;
}

/** The part that has the `next` of a failure which was stored before the handler got it. */
export function reactionName({ name, use }: Operation): string {
  return `${failureName(name, use)} (next)`;
}

interface Reaction {
  readonly next: string | undefined;
  readonly hasBegunNext: () => boolean;
  /** Other code may rightly leave out later steps. */
  readonly isSameCode: boolean;
}

interface Unstored {
  readonly operation: Operation;
  readonly error: unknown;
  /** Returns whether it did. Null for bad input, which every attempt finds again. */
  readonly store: ((next: Operation | null) => boolean) | null;
  /** Only the handler's reaction is left to store. */
  readonly isStored?: true;
  /** The first operation that its scope began after awaiting it. */
  next?: Operation;
}

export class Failures {
  /** Whether the handler has been given any error. */
  hasAny = false;
  /** Whether it has been given a failure that an earlier attempt stored. */
  hasReplayed = false;
  readonly #attempt: WorkflowAttempt;
  readonly #names: StepNames;
  readonly #onUnhandled: (reason: unknown) => void;
  readonly #unstored = new Set<Unstored>();
  /** The step of each stored error. */
  readonly #stored = new Map<unknown, string>();
  /** The first operation without a record that has begun since a stored failure was last thrown. */
  #firstNew: Operation | undefined;

  constructor(attempt: WorkflowAttempt, names: StepNames, onUnhandled: (reason: unknown) => void) {
    this.#attempt = attempt;
    this.#names = names;
    this.#onUnhandled = onUnhandled;
  }

  /** Call with every error that the handler is given. */
  own(error: unknown): void {
    this.hasAny = true;
    this.#attempt.expectRejections();
    ownRejections(error, this.#onUnhandled);
  }

  add(failure: Unstored): void {
    this.own(failure.error);
    this.#unstored.add(failure);
    // Like a withdrawn wait, a step that the handler has stopped need not be awaited.
    const { operation, error } = failure;
    if (operation.abortedSignal !== null && operation.abortedSignal.reason === error)
      operation.isObserved = true;
  }

  /** Like `add`, for a step with `atMostOnce`, whose failure is stored already. It must be awaited too, and holds a limiter's next job. */
  addStored(operation: Operation, error: unknown, onHandled?: (next: Operation | null) => void): void {
    const store = (next: Operation | null): boolean => {
      onHandled?.(next);
      return true;
    };
    this.#stored.set(error, operation.name);
    this.add({ operation, error, store, isStored: true });
  }

  /** The finality of the unstored failure behind a thrown value or its causes. */
  finalityOf(thrown: unknown): Finality | undefined {
    return this.#unstored.size === 0 ? undefined : this.#behind(thrown)?.operation.finality;
  }

  /** The refused start or wait whose unstored failure is behind a thrown value or its causes. */
  refusalBehind(thrown: unknown): string | undefined {
    const operation = this.#unstored.size === 0 ? undefined : this.#behind(thrown)?.operation;
    return operation?.isRefused === true ? operation.name : undefined;
  }

  /**
   * What the leader must know if this error ends the attempt. A retry of the task would run every step again whose failure is not stored,
   * so a final one ends the task even if the handler has thrown an error of its own.
   */
  verdictOn(thrown: unknown): Pick<AttemptBlame, 'isFinal' | 'isExhausted'> {
    if (deferralOf(thrown) !== null) return {};
    const finality = this.finalityOf(thrown);
    if (finality === 'exhausted') return { isFinal: true, isExhausted: true };
    const wouldRepeat = ({ operation }: Unstored): boolean =>
      operation.kind === 'step' && operation.finality !== undefined;
    return finality !== undefined || [...this.#unstored].some(wouldRepeat) ? { isFinal: true } : {};
  }

  /** Call before the code gets a recorded error. `isReplaying`: its scope has records of its own. */
  replayed(operation: Operation, saved: SavedValue, error: unknown, isReplaying: boolean): void {
    const { name } = operation;
    this.hasReplayed = true;
    this.#stored.set(error, name);
    if (operation.behaviour.atMostOnce === true && saved.journal?.mark === undefined)
      this.addStored(operation, error);
    if (saved.kind !== recordKinds.failure || !isReplaying) return;
    guardMethods(error, (saved.value as FailureRecord).methods ?? [], (method, remedy) => {
      const refusal = new ConclaveError(
        'CONFLICT',
        `the stored error of step ${name} cannot answer ${method}() as the thrown one did; ${remedy}`,
      );
      void this.#attempt.fail(refusal);
      return refusal;
    });
    const { next, hasBegunNext, isSameCode } = this.reactionTo(operation, saved);
    this.#watchReaction(name, error, () => (isSameCode && !hasBegunNext() ? next : undefined));
  }

  /** What the first run began after this stored failure, and whether the replay has begun it too. */
  reactionTo(operation: Operation, saved: SavedValue): Reaction {
    const { version, startVersion, isLowered } = this.#attempt;
    const id =
      (saved.value as FailureRecord).next ??
      (this.#attempt.saved.get(reactionName(operation))?.value as string | undefined);
    const [, use, next] = /^(\d+):(.*)$/s.exec(id ?? '') ?? [];
    return {
      next,
      hasBegunNext: () => next === undefined || this.#names.usesOf(next) >= Number(use),
      isSameCode: version === startVersion && !isLowered && operation.scope === null,
    };
  }

  /** Call when the record of a failure is written. */
  stored(step: string, { lacks }: FailureRecord): void {
    if (lacks === IDENTITY)
      this.#attempt.warn(
        `step ${step} threw a constant, and a replay throws a copy for which === is false; throw a new error, and test it with instanceof, name or code`,
      );
  }

  begun(operation: Operation, isNew: boolean): void {
    if (isNew) this.#firstNew ??= operation;
    if (this.#unstored.size > 0)
      for (const failure of this.#awaitedIn(operation.scope)) failure.next ??= operation;
  }

  /** Whether this scope has begun work after a failure, and may still throw that failure in this turn. */
  isUndecided(scope: StepTry | null): boolean {
    return this.#unstored.size > 0 && this.#awaitedIn(scope).some(({ next }) => next !== undefined);
  }

  /** Call when a scope has gone on. Stores the failures that it has awaited, and returns false if that has ended the attempt. */
  storeHandled(scope: StepTry | null): boolean {
    if (this.#unstored.size === 0) return true;
    const wasEnding = this.#attempt.isEnding;
    for (const failure of this.#awaitedIn(scope)) {
      const { operation, error, store, next = null } = failure;
      this.#unstored.delete(failure);
      if (store === null && this.#attempt.interruption === null)
        this.#attempt.warn(
          `the input of one ${operation.kind} was refused, and the handler goes on as if that work had failed: ${errorMessage(error)}`,
        );
      else if (store?.(next) === true) {
        this.#stored.set(error, operation.name);
        if (next !== null) next.followsFailure = true;
      }
    }
    return this.#attempt.isEnding === wasEnding;
  }

  /** Forgets the awaited failures of a try that has ended without going on. */
  forget(scope: StepTry): void {
    for (const failure of this.#awaitedIn(scope)) this.#unstored.delete(failure);
  }

  /** Call when no code is left that could await a failure. */
  observeAll(): void {
    for (const { operation } of this.#unstored) operation.isObserved = true;
  }

  /** A failure that nobody has awaited. */
  unawaited(): Unstored | undefined {
    for (const failure of this.#unstored) if (!failure.operation.isObserved) return failure;
    return undefined;
  }

  /** The first step of this scope that has failed without a record. */
  oldestUnstored(scope: StepTry | null): string | undefined {
    for (const { operation, store, isStored } of this.#unstored)
      if (operation.scope === scope && operation.kind === 'step' && store !== null && isStored !== true)
        return operation.name;
    return undefined;
  }

  /** The step behind a thrown value or its causes. `isStored`: running the handler again would only throw it again. */
  blame(thrown: unknown): { readonly step: string; readonly isStored: boolean } | null {
    const unstored = this.#behind(thrown);
    if (unstored !== undefined) return { step: unstored.operation.name, isStored: false };
    for (const error of chainOf(thrown)) {
      const step = this.#stored.get(error);
      if (step !== undefined) return { step, isStored: true };
    }
    return null;
  }

  /**
   * Warns of signs that a `catch` block has told a restored error from the thrown one. They are too weak for a refusal, because a step
   * that a deployment has added to the block looks the same. `missedNext` gives the recorded reaction if the handler has not repeated it.
   */
  #watchReaction(step: string, error: unknown, missedNext: () => string | undefined): void {
    const endWatch = watchConstructor(error);
    const warn = (text: string): void => this.#attempt.warn(text, { isAboutReplay: true });
    this.#firstNew = undefined;
    this.#attempt.afterMicrotasks(() => {
      const [compared, next] = [endWatch?.() ?? null, missedNext()];
      if (compared !== null)
        warn(
          `the stored error of step ${step} has another constructor than the thrown one; test it with instanceof, or pass the step { errors: { ${compared} } }`,
        );
      else if (next !== undefined && this.#firstNew !== undefined)
        warn(
          `after the stored failure of step ${step}, the first run went on with ${next}, and the replay with ${this.#firstNew.name}; unless the code has changed, test the error with instanceof, name or code instead of ===`,
        );
    });
  }

  #behind(thrown: unknown): Unstored | undefined {
    const chain = chainOf(thrown);
    return [...this.#unstored].find(({ error }) => chain.has(error) && !this.#stored.has(error));
  }

  #awaitedIn(scope: StepTry | null): Unstored[] {
    return [...this.#unstored].filter(({ operation }) => operation.scope === scope && operation.isObserved);
  }
}
