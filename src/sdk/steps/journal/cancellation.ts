/**
 * The cancellation or expiry of a workflow. Steps that have begun finish. Each branch of the handler then gets `Cancelled`, and what it
 * begins after that is its cleanup. The journal cannot see branches, so it follows causes: an operation belongs to the branch of the
 * outcome that led to it.
 */
import {
  CANCEL_GRACE_MS,
  CLEANUP_MS,
  LAST_TRY_WITHIN_MS,
  UNFINISHED_STEPS_MAX,
} from '../../../domain/base/workflow-bounds.ts';
import { mayHaveActed } from '../../../domain/base/failure-class.ts';
import { PATIENCE_MS } from '../../../domain/base/patience.ts';
import { given, isRecord } from '../../../domain/base/fields.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import {
  hasEffect,
  isWait,
  recordKinds,
  waitOf,
  worstClassIn,
} from '../../../domain/workflows/step-kinds.ts';
import type {
  AttemptBlame,
  SavedValue,
  WorkflowAttempt,
} from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { deferralOf } from '../../../runtime/agent/attempts/retry-later.ts';
import { taskErrorOf } from '../../../runtime/agent/attempts/task-error.ts';
import { Cancelled, isCancellation } from '../../../values/errors/cancelled.ts';
import { chainOf } from '../../../values/errors/error-chain.ts';
import { warningOfHiddenEffects } from '../warnings/hidden-effects.ts';
import { lacksDeclaration, roleOf } from './declaration.ts';
import { Loops, mayCompensate } from './loops.ts';
import type { Mailbox } from './mailbox.ts';
import type { PendingWait, Operation } from './operation.ts';
import { RefusedSteps } from './refused-steps.ts';

/** The wait of an operation that began after the cancellation. It does nothing but throw in its turn. */
export const notBegun: PendingWait = { listed: { kind: 'cancelled' } };

/** An endless loop that swallows `Cancelled` never waits for anything. */
const REPEATS_MAX = 10_000;

/** What becomes of an operation that the handler has begun: it `runs` as usual, `throws` `Cancelled` again, or its branch `ends`. */
export type Fate = 'runs' | 'throws' | 'ends';

export class GracefulCancellation {
  cleanupMs = CLEANUP_MS;
  /** A cancellation would run the handler's `catch`. */
  hasCleanup = false;
  /** The run has declared undos, so nothing is taken for a cleanup. */
  isInSaga = false;
  /** A commit has forgotten undos, so a run that stops at a later wait can be neither whole nor undone. */
  isPastUndos = false;
  /** A loop has been left without an outcome, so the run ends once nothing else is open. */
  hasEndedBranch = false;
  readonly #open: ReadonlySet<Operation>;
  readonly #attempt: WorkflowAttempt;
  #loops: Loops | undefined;
  /** Operations have begun before the cancellation was known, and so have no place. */
  #lacksPlaces = false;
  /** The operations that follow an error, and whose fate needs those places. */
  readonly #undecided = new Set<Operation>();
  /** Null until the first `Cancelled` is thrown. Then it has the operations that threw one, and those of cleanups, each with the first of its branch. */
  #informed: WeakMap<Operation, Operation> | null = null;
  /** The errors that operations have thrown since the cancellation. */
  #failures: Map<unknown, Operation> | undefined;
  /** The thrown errors that some code may be acting on. One that nothing awaits or handles ends only its own branch. */
  #awaited: unknown[] = [];
  /** For the work that was open at the first throw, how often it had been awaited by then. */
  #awaitsBefore: ReadonlyMap<Operation, number> | undefined;
  #refused: RefusedSteps | undefined;
  /** The effects that have declared nothing, and that have got `Cancelled` in a saga. */
  readonly #withheld = new Set<string>();
  /** The names that have thrown `Cancelled` again. Nothing records that, so a replay would give them the record of a later use. */
  #thrownAgain: Set<string> | undefined;
  #hasActed = false;
  #repeats = 0;
  #hasBegunCleanup = false;
  /** True while only code runs that has awaited the delivered operation itself, and not a combinator such as `allSettled`. */
  #isDirect = false;
  /** Set when the handler has returned or thrown after a `Cancelled`, with the branch that made it do so. */
  #handlerEnd: { readonly branch: Operation | undefined } | undefined;

  constructor(attempt: WorkflowAttempt, open: ReadonlySet<Operation>) {
    this.#open = open;
    this.#attempt = attempt;
  }

  get hasThrown(): boolean {
    return this.#informed !== null;
  }

  /** Whether a step between two tries may have another, which would show if an earlier one has had its effect. */
  allowsLastTry({ worstClass }: Operation): boolean {
    const { at = 0, isExpiry = true } = this.#attempt.cancellation ?? {};
    return !isExpiry && mayHaveActed(worstClass) && this.#attempt.now() - at <= LAST_TRY_WITHIN_MS;
  }

  /** Whether a try has left the outcome of this cancelled step unknown, so that it keeps its tries. */
  seeksOutcome(operation: Operation): boolean {
    const { worstClass, behaviour } = operation;
    if (worstClass !== 'outcomeUnknown' || this.#attempt.cancellation?.isExpiry !== false) return false;
    return (
      this.timeFor(operation) !== null && behaviour.stopsAtOnce !== true && behaviour.atMostOnce !== true
    );
  }

  /** Ledger time until which a step `seeksOutcome`. A manual retry starts its count, and so its hour, again. */
  outcomeDeadline({ tryCount }: Operation): number {
    const since = Math.max(this.#attempt.cancellation?.at ?? 0, tryCount?.since ?? this.#attempt.now());
    return Math.min(since + PATIENCE_MS, this.#stepsEndAt);
  }

  /** Ledger time of the cancellation, if it concerns this operation. An inner step follows its outer one. */
  timeFor(operation: Operation): number | null {
    const { cancellation } = this.#attempt;
    return cancellation === null || operation.scope !== null || this.spares(operation)
      ? null
      : cancellation.at;
  }

  /** Whether a cancellation leaves this operation alone, and its children too. */
  spares(operation: Operation): boolean {
    if (operation.isShielded) return true;
    if (this.#informed?.has(operation) === true || operation.precedesCancellation) return true;
    return (
      operation.isCompensation || (operation.behaviour.cancellable === false && !this.hasFailedAt(operation))
    );
  }

  /** Whether the run had failed at this operation when it was cancelled. It then throws `Cancelled` in place of that failure. */
  hasFailedAt({ name, isShielded }: Operation): boolean {
    return !isShielded && this.#attempt.cancellation?.failedStep === name;
  }

  /**
   * The ledger time at which the waiting operations throw `Cancelled`. That goes from the inside out:
   *
   * - Nothing throws before all cancelled children have ended. Until then the time is infinite.
   * - Nothing throws while a step is under way, for a limited time. A cleanup could otherwise overtake the effect that it is to undo. And if the
   *   wait has lost a race, nobody would see its `Cancelled`. The same holds for a request to an actor.
   * - Nothing throws while a commit protects any work.
   */
  throwTime(): number {
    const { at = Infinity } = this.#attempt.cancellation ?? {};
    let stoppedAt = at;
    for (const each of this.#open) {
      if (each.scope !== null || this.#informed?.has(each) === true) continue;
      if (each.isShielded) return Infinity;
      const isUnderWay = isRunningStep(each) || (each.wait?.isPause === true && this.timeFor(each) !== null);
      // Such a step has a deadline of its own, at which the run fails.
      if (isUnderWay && this.seeksOutcome(each)) return Infinity;
      const isSending = each.kind === 'request' && each.state === 'running';
      const awaitedUntil = isUnderWay || isSending ? this.#stepsEndAt : (each.wait?.awaitedUntil?.() ?? 0);
      stoppedAt = Math.max(stoppedAt, each.wait?.stoppedAt?.() ?? 0, awaitedUntil);
    }
    return stoppedAt;
  }

  /**
   * Ledger time until which the cancellation waits for the answer to a request, or 0. The leader names the requests to actors. If this
   * attempt has learnt of the cancellation while it sent one, only the next attempt is told, so that request gets a moment.
   */
  awaitsAnswerUntil(
    operation: Operation,
    { isAnswered, hasCrossed }: { readonly isAnswered: boolean; readonly hasCrossed: boolean },
  ): number {
    const at = this.timeFor(operation);
    if (at === null) return 0;
    const isNamed = this.#attempt.cancellation?.awaitedRequests?.includes(operation.name) === true;
    return Math.min(
      this.#stepsEndAt,
      isAnswered || isNamed ? Infinity : hasCrossed ? at + CANCEL_GRACE_MS : 0,
    );
  }

  /** Whether code that runs in reaction to this outcome, or to I/O outside steps, has already had its `Cancelled`. */
  isCleanup(cause: Operation | null): boolean {
    if (this.#informed === null) return false;
    if (cause === null) return this.#awaited.length > 0;
    if (this.#informed.has(cause)) return true;
    // The cause ran through the cancellation. Either its own branch goes on, or a cleanup that has waited for it.
    if (cause.awaits > (this.#awaitsBefore?.get(cause) ?? Infinity)) return true;
    if (this.#handlerEnd !== undefined) return false;
    return this.#awaited.length > 0 && !this.#hasBegunCleanup && !this.#isDirect;
  }

  /** Call for work that a deployment has added before steps that need cleaning up. A wait for a time or a person could outlast the cleanup. */
  addedBefore(operation: Operation): void {
    const { kind, name } = operation;
    operation.precedesCancellation = (waitOf(kind) ?? 'children') === 'children';
    if (!operation.precedesCancellation)
      this.#attempt.warn(
        `the new ${kind} ${name} throws Cancelled, so the cleanup does not know of the steps that had run after it`,
        { isAboutReplay: true },
      );
  }

  /** `cause` is null if I/O outside steps has led to the operation. `previous` is then the one that has ended last. */
  begun(
    operation: Operation,
    saved: SavedValue | undefined,
    cause: Operation | null,
    previous?: Operation,
  ): Fate {
    const isCancelled = this.#attempt.cancellation !== null;
    this.#lacksPlaces ||= !isCancelled;
    operation.isPastFailure =
      previous !== undefined && (previous.isPastFailure || (previous.hasFailed && !previous.wasInterrupted));
    if (isCancelled && this.#finishes(operation, saved, previous)) {
      operation.isFinishing = true;
      (this.#informed ??= new WeakMap<Operation, Operation>()).set(
        operation,
        this.#branchOf(previous) ?? operation,
      );
      return this.#cleaningUp(operation, this.#branchOf(previous) ?? operation);
    }
    if (operation.isShielded) return 'runs';
    if (this.isInSaga || roleOf(operation) === 'commits') return this.#begunInSaga(operation, saved);
    if (this.isCleanup(cause)) return this.#begunAfterCancelled(operation, saved, cause, previous);
    const isAfterFailure =
      previous?.hasFailed === true && !previous.wasInterrupted && mayCompensate(operation);
    if (isAfterFailure && (this.hasCleanup || isCancelled)) {
      operation.isCompensation =
        wasSpared(operation, saved) ?? !this.#inLoops.isBackAfterFailure(operation, previous);
      if (isCancelled && this.#lacksPlaces) this.#undecided.add(operation);
    }
    if (isCancelled) this.#inLoops.visited(operation);
    if (previous?.isCompensation === true && operation.behaviour.cancellable === false)
      operation.isCompensation = true;
    else operation.followsCompensation = previous?.isCompensation === true && hasEffect(operation.kind);
    return 'runs';
  }

  /**
   * The wait of an operation whose fate only a replay can decide, or null. The task suspends for it, and wakes at once. Only if a step
   * keeps the attempt from suspending for too long does the wait end, and the operation run.
   */
  waitForReplay(operation: Operation): PendingWait | null {
    if (!this.#undecided.delete(operation) || operation.behaviour.cancellable === false || operation.isCutOff)
      return null;
    const isHeldUp = this.#runningBeside(operation) !== undefined;
    if (isHeldUp && this.#attempt.now() >= this.#stepsEndAt) return null;
    return {
      listed: notBegun.listed,
      isPause: true,
      isForReplay: true,
      ...(isHeldUp && { until: this.#stepsEndAt }),
    };
  }

  /** Call when a waiting operation is about to throw `Cancelled`. */
  interrupting(operation: Operation, mailbox: Mailbox | undefined): void {
    const running = this.hasThrown ? undefined : this.#runningBeside(operation);
    const warning = warningOfHiddenEffects(operation, running, mailbox);
    if (warning !== null) this.#attempt.warn(warning, { isAboutReplay: true });
  }

  /** Call when the handler gets a `Cancelled`. `cause` is the operation whose outcome it is reacting to. */
  thrown(error: unknown, cause: Operation | null): void {
    this.#informed ??= new WeakMap<Operation, Operation>();
    this.#awaitsBefore ??= new Map(Array.from(this.#open, (each) => [each, each.awaits]));
    if (cause !== null) {
      this.#informed.set(cause, this.#branchOf(cause) ?? cause);
      this.#inLoops.threw(cause);
      if (cause.wasInterrupted) this.#refuse(cause, this.#branchOf(cause));
    }
    if (cause === null || cause.awaits > 0) this.#awaited.push(error);
  }

  /**
   * Call when the handler returns or throws. Under `Promise.all` or `race`, the first branch that lets its `Cancelled` pass ends the
   * handler, although the others have yet to get theirs and to clean up. Returns whether the attempt must go on for such branches.
   */
  handlerEnded(cause: Operation | null): boolean {
    if (this.#informed !== null) this.#handlerEnd ??= { branch: this.#branchOf(cause) };
    return this.hasOtherBranches;
  }

  /** What is still open in the branch that has ended the handler has lost a race, and so does not count. */
  get hasOtherBranches(): boolean {
    if (this.#informed === null) return false;
    return [...this.#open].some((each) => {
      const { scope, kind, behaviour } = each;
      const branch = this.#branchOf(each);
      if (scope !== null || behaviour.isBackground === true) return false;
      if (branch === undefined) return behaviour.cancellable !== false || !isWait(kind);
      return branch !== this.#handlerEnd?.branch;
    });
  }

  /** Whether this follows a `Cancelled`, or a failure for which it may make up. */
  undoes(operation: Operation): boolean {
    return operation.isCompensation || this.#informed?.has(operation) === true;
  }

  /** Call for each failure but `Cancelled`. A `Promise.all` that has already thrown `Cancelled` discards it, so only the log can show it. */
  failed(operation: Operation, error: unknown, isNew: boolean): void {
    const { kind, name } = operation;
    if (this.#attempt.cancellation === null) return;
    (this.#failures ??= new Map<unknown, Operation>()).set(error, operation);
    if (!isNew || this.#informed === null || this.timeFor(operation) !== null) return;
    const advice = isCancellation(error)
      ? "; it has used a signal from before the cancellation, so use the step's own, as in ({ signal }) => …"
      : '';
    this.#attempt.warn(`${kind} ${name} failed during the cleanup: ${taskErrorOf(error).message}${advice}`);
  }

  /** Whether a failure of the cleanup is behind what the handler has thrown. One of a compensation counts only if nothing has followed it. */
  isFailedCleanup(thrown: unknown, isStored: boolean): boolean {
    return [...chainOf(thrown)].some((error) => {
      const operation = this.#failures?.get(error);
      return operation !== undefined && this.undoes(operation) && !(isStored && operation.isCompensation);
    });
  }

  /** What the leader is told of an error that has left the handler. The failure of cancelled work leaves no cleanup unfinished. */
  reported(thrown: unknown): unknown {
    if (this.#attempt.cancellation === null || deferralOf(thrown) !== null) return thrown;
    const operations = [...chainOf(thrown)].flatMap((error) => this.#failures?.get(error) ?? []);
    const isOver =
      operations.length === 0
        ? isCancellation(thrown)
        : operations.every((each) => this.timeFor(each) !== null);
    return isOver && !(thrown instanceof Cancelled) ? Object.assign(this.error(), { cause: thrown }) : thrown;
  }

  /** What the leader is told of the steps that the run leaves undone if it ends now. */
  get leftUndone(): Pick<AttemptBlame, 'unfinished'> {
    const { cancellation, format } = this.#attempt;
    if (cancellation?.isExpiry !== false || format < formatFor.unfinishedRuns) return {};
    return { ...given({ unfinished: this.#refused?.summary(this.#hasActed) }), ...this.withheld };
  }

  /** Like `leftUndone`, for a run whose undos follow. */
  get withheld(): Pick<AttemptBlame, 'unfinished'> {
    const steps = [...this.#withheld].slice(0, UNFINISHED_STEPS_MAX);
    const isReported = steps.length > 0 && this.#attempt.cancellation?.isExpiry === false;
    return isReported ? { unfinished: { steps, needsAttention: true } } : {};
  }

  unhandled(error: unknown): void {
    this.#awaited = this.#awaited.filter((each) => each !== error);
  }

  /**
   * Call right after settling an operation. The language fixes the order of promise jobs: code that awaits the operation continues in the
   * second job from here, and code that awaits a combinator of it in the third at the earliest.
   */
  settled({ kind }: Operation): void {
    this.#hasActed ||= hasEffect(kind);
    if (this.#informed === null) return;
    this.#isDirect = true;
    queueMicrotask(() => queueMicrotask(() => (this.#isDirect = false)));
  }

  error(): Cancelled {
    return new Cancelled(this.#attempt.cancellation?.isExpiry ?? false);
  }

  /** After a `Cancelled`, only work with `cancellable: false` begins, and none that has an undo or commits. */
  #begunInSaga(operation: Operation, saved: SavedValue | undefined): Fate {
    if (this.#informed === null) return 'runs';
    const isExempt = operation.behaviour.cancellable === false && (roleOf(operation) ?? 'none') === 'none';
    if (isExempt || saved !== undefined) {
      this.#informed.set(operation, operation);
      return this.#cleaningUp(operation, undefined);
    }
    if (lacksDeclaration(operation)) this.#withheld.add(operation.name);
    if ((this.#repeats += 1) <= REPEATS_MAX) return 'throws';
    this.hasEndedBranch = true;
    return 'ends';
  }

  #begunAfterCancelled(
    operation: Operation,
    saved: SavedValue | undefined,
    cause: Operation | null,
    previous: Operation | undefined,
  ): Fate {
    const branch = this.#branchOf(cause);
    const isOpenToDoubt = saved === undefined && operation.behaviour.cancellable !== false;
    if (isOpenToDoubt && this.#lacksPlaces) this.#undecided.add(operation);
    else if (
      isOpenToDoubt &&
      (this.#thrownAgain?.has(operation.name) === true ||
        this.#inLoops.isBackAfterCancelled(operation, branch ?? this.#branchOf(previous)))
    ) {
      (this.#thrownAgain ??= new Set<string>()).add(operation.name);
      const hasWorked =
        previous !== undefined && this.#informed?.has(previous) === true && !previous.wasInterrupted;
      this.#refuse(operation, branch ?? this.#branchOf(previous));
      if (!hasWorked && (this.#repeats += 1) <= REPEATS_MAX) return 'throws';
      this.hasEndedBranch = true;
      return 'ends';
    }
    this.#informed?.set(operation, this.#handlerEnd === undefined ? (branch ?? operation) : operation);
    return this.#cleaningUp(operation, branch ?? (cause === null ? this.#branchOf(previous) : undefined));
  }

  #cleaningUp({ kind }: Operation, branch: Operation | undefined): Fate {
    this.#hasBegunCleanup = true;
    if (hasEffect(kind)) this.#refusedSteps.cleanedUp(branch);
    return 'runs';
  }

  /** Whether a retry with `finish` lets this operation run. An earlier `Cancelled` replays. */
  #finishes({ name }: Operation, saved: SavedValue | undefined, previous: Operation | undefined): boolean {
    const { finishes } = this.#attempt.cancellation ?? {};
    if (finishes === undefined || saved?.journal?.mark === 'cancelled') return false;
    return previous?.isFinishing === true || finishes.includes(name);
  }

  /** A child or request that had begun has had its own cancellation, and a model call leaves nothing to finish. */
  #refuse(operation: Operation, branch = operation): void {
    const { name, kind, behaviour, startedAt, worstClass } = operation;
    const { cancellation, saved } = this.#attempt;
    if (behaviour.stopsAtOnce === true) return;
    if (!hasEffect(kind)) {
      if (this.isPastUndos && !this.isInSaga) this.#refusedSteps.refused(operation, branch);
      return;
    }
    if (isWait(kind) && startedAt < (cancellation?.at ?? Infinity)) return;
    if (this.isInSaga && lacksDeclaration(operation)) this.#withheld.add(name);
    operation.isPastFailure ||= this.hasFailedAt(operation);
    const tries = saved.get(name);
    const worst = worstClass ?? (tries?.kind === recordKinds.try ? worstClassIn(tries.value) : undefined);
    this.#refusedSteps.refused(operation, branch, worst);
  }

  get #refusedSteps(): RefusedSteps {
    return (this.#refused ??= new RefusedSteps());
  }

  get #inLoops(): Loops {
    return (this.#loops ??= new Loops());
  }

  /** Ledger time until which a step delays the `Cancelled` of other work. */
  get #stepsEndAt(): number {
    return (this.#attempt.cancellation?.at ?? Infinity) + this.cleanupMs / 2;
  }

  #runningBeside(operation: Operation): Operation | undefined {
    return [...this.#open].find((each) => each !== operation && each.scope === null && isRunningStep(each));
  }

  #branchOf(operation: Operation | null | undefined): Operation | undefined {
    return operation ? this.#informed?.get(operation) : undefined;
  }
}

function isRunningStep({ kind, state }: Operation): boolean {
  return kind === 'step' && (state === 'running' || state === 'finished');
}

/** The leader was told at the beginning of a `call` or `request` whether to spare it. Undefined for other work. */
function wasSpared({ kind }: Operation, saved: SavedValue | undefined): boolean | undefined {
  if (saved === undefined || !isWait(kind)) return undefined;
  return isRecord(saved.value) && saved.value['isSpared'] === true;
}
