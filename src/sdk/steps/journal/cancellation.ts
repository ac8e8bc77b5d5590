/**
 * The graceful cancellation of a task with `cleanupMs`. Each branch of the handler gets `Cancelled` once, and what it begins after that is
 * its cleanup. The journal cannot see branches, so it follows causes: an operation belongs to the branch of the outcome that led to it.
 */
import { hasEffect, isWait, waitOf } from '../../../domain/workflows/step-kinds.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { taskErrorOf } from '../../../runtime/agent/attempts/task-error.ts';
import { Cancelled, isCancellation } from '../../../values/errors/cancelled.ts';
import { patternOf } from '../../../domain/workflows/step-names.ts';
import { warningOfHiddenEffects, warningOfUnawaitedChildren } from '../warnings/hidden-effects.ts';
import type { Mailbox } from './mailbox.ts';
import type { OpenWait, Operation } from './operation.ts';
import { waitNotes } from '../../../domain/workflows/wait-notes.ts';

/** The wait of an operation that began after the cancellation. It does nothing but throw in its turn. */
export const notBegun: OpenWait = { note: waitNotes.cancelled };

/** Longest time that a running step which ignores its signal delays the `Cancelled` of other branches. */
const STEP_DELAY_MS_MAX = 60_000;

export class GracefulCancellation {
  cleanupMs = 0;
  readonly #open: ReadonlySet<Operation>;
  readonly #attempt: WorkflowAttempt;
  /** Null until the first `Cancelled` is thrown. Then it has the operations that threw one, and those of cleanups, each with the first of its branch. */
  #informed: WeakMap<Operation, Operation> | null = null;
  /** The thrown errors that some code may be acting on. One that nothing awaits or handles ends only its own branch. */
  #awaited: unknown[] = [];
  /** For the work that was open at the first throw, how often it had been awaited by then. */
  #awaitsBefore: ReadonlyMap<Operation, number> | undefined;
  /** The patterns of the names of the ordinary work that ran beside other work. */
  #parallelWork: Set<string> | undefined;
  /** The patterns of the names that `prevented` has warned of. */
  #prevented: Set<string> | undefined;
  /** The first step or the like that has followed a `Cancelled` without being marked as a cleanup. */
  #firstUnmarked: Operation | undefined;
  /** The steps that are about to throw `Cancelled`, each with the function that lets it. */
  #givingUp: Map<Operation, () => void> | undefined;
  #hasBegunCleanup = false;
  /** True while only code runs that has awaited the delivered operation itself, and not a combinator such as `allSettled`. */
  #isDirect = false;
  #isSignalled = false;
  /** Set when the handler has returned or thrown after a `Cancelled`, with the branch that made it do so. */
  #handlerEnd: { readonly branch: Operation | undefined } | undefined;

  constructor(attempt: WorkflowAttempt, open: ReadonlySet<Operation>) {
    this.#open = open;
    this.#attempt = attempt;
  }

  get hasThrown(): boolean {
    return this.#informed !== null;
  }

  /** Ledger time of the cancellation, if it concerns this operation. An inner step follows its outer one. */
  timeFor(operation: Operation): number | null {
    const { cancellation } = this.#attempt;
    if (cancellation === null || operation.behaviour.cancellable === false || operation.scope !== null)
      return null;
    return this.#informed?.has(operation) === true || operation.precedesCancellation ? null : cancellation.at;
  }

  /**
   * The ledger time at which the waiting operations throw `Cancelled`. That goes from the inside out:
   *
   * - Nothing throws before all cancelled children have ended. Until then the time is infinite.
   * - Nothing throws while a step is running, for a limited time. A cleanup could otherwise overtake the effect that it is to undo. And if the
   *   wait has lost a race, nobody would see its `Cancelled`.
   */
  throwTime(): number {
    const { at = Infinity } = this.#attempt.cancellation ?? {};
    let stoppedAt = at;
    for (const each of this.#open) {
      if (each.scope !== null || this.#informed?.has(each) === true) continue;
      const stepEndsAt = isRunningStep(each) ? this.#stepsEndAt : 0;
      stoppedAt = Math.max(stoppedAt, each.wait?.stoppedAt?.() ?? 0, stepEndsAt);
    }
    return stoppedAt;
  }

  /**
   * Call before a step that has begun throws `Cancelled`. Like a wait, it lets the other running steps end first. It counts as running
   * meanwhile, because after a suspension the record of its beginning would make it run again.
   */
  async givingUp(operation: Operation): Promise<void> {
    if (this.timeFor(operation) === null || this.#runningBeside(operation) === undefined) return;
    const leftMs = this.#stepsEndAt - this.#attempt.now();
    await new Promise<void>((resolve) => {
      operation.release = this.#attempt.setTimer(Math.max(0, leftMs), 'ledger', resolve);
      (this.#givingUp ??= new Map<Operation, () => void>()).set(operation, resolve);
    });
    operation.release?.();
    this.#warnOfHiddenEffects(operation, undefined);
  }

  /** Call before each turn of the handler. */
  releaseSteps(): void {
    if (this.#givingUp !== undefined && this.#runningBeside(null) === undefined)
      for (const release of this.#givingUp.values()) release();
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

  begun(operation: Operation, cause: Operation | null): void {
    if (this.cleanupMs === 0 && this.#informed === null) return;
    const { kind, name, behaviour } = operation;
    if (!this.isCleanup(cause)) {
      if (this.#open.size > 1) (this.#parallelWork ??= new Set<string>()).add(patternOf(name));
      return;
    }
    if (this.#handlerEnd !== undefined) {
      this.#informed?.set(operation, operation);
      return;
    }
    // The next job of a limiter resembles the earlier ones. So may a cleanup, which must not be withheld for that.
    if (behaviour.cancellable !== false && this.#parallelWork?.delete(patternOf(name)) === true)
      this.#attempt.warn(
        `${kind} ${name} follows a Cancelled, and so runs as part of the cleanup; if a limiter had queued it, begin each job with signal.throwIfAborted(), and the cleanup with await Promise.allSettled(jobs)`,
      );
    this.#informed?.set(operation, this.#branchOf(cause) ?? operation);
    this.#hasBegunCleanup = true;
    if (behaviour.cancellable !== false && hasEffect(kind)) this.#firstUnmarked ??= operation;
  }

  /** Call when the handler returns. If a `catch` for other errors has swallowed its `Cancelled`, it has gone on with its ordinary work. */
  handlerReturned(): void {
    if (this.#firstUnmarked === undefined) return;
    const { kind, name } = this.#firstUnmarked;
    this.#attempt.warn(
      `the handler has caught Cancelled, gone on with ${kind} ${name}, and returned; if that is no cleanup, let every catch rethrow Cancelled, and if it is, give it { cancellable: false }`,
    );
  }

  /** Call when a waiting operation is about to throw `Cancelled`. */
  interrupting(operation: Operation, mailbox: Mailbox | undefined): void {
    this.#warnOfHiddenEffects(operation, mailbox);
    if (operation.wait === notBegun) this.prevented(operation);
  }

  /** Call when an operation throws `Cancelled` instead of beginning. Nothing shows whether it was in a `finally`, and meant as a cleanup. */
  prevented({ kind, name }: Operation): void {
    const pattern = patternOf(name);
    if (kind === 'sleep' || kind === 'receive' || this.#prevented?.has(pattern) === true) return;
    (this.#prevented ??= new Set<string>()).add(pattern);
    this.#attempt.warn(
      `${kind} ${name} throws Cancelled instead of running; if it is a cleanup, give it { cancellable: false }`,
      { isAboutReplay: true },
    );
  }

  /** Call when the handler gets a `Cancelled`. `cause` is the operation whose outcome it is reacting to. */
  thrown(error: unknown, cause: Operation | null): void {
    this.#informed ??= new WeakMap<Operation, Operation>();
    this.#awaitsBefore ??= new Map(Array.from(this.#open, (each) => [each, each.awaits]));
    if (cause !== null) this.#informed.set(cause, this.#branchOf(cause) ?? cause);
    if (cause === null || cause.awaits > 0) this.#awaited.push(error);
    this.signal();
  }

  /**
   * Call when the handler returns or throws. Under `Promise.all` or `race`, the first branch that lets its `Cancelled` pass ends the
   * handler, although the others have yet to get theirs and to clean up. Returns whether the attempt must go on for such branches.
   */
  handlerEnded(cause: Operation | null): boolean {
    if (this.#informed === null) return false;
    this.#handlerEnd ??= { branch: this.#branchOf(cause) };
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
      return branch !== this.#handlerEnd?.branch && (behaviour.cancellable === false || !isWait(kind));
    });
  }

  /** Call when the end of a cancelled handler takes effect. An unmarked wait of another branch does not hold that back. */
  warnOfUnfinishedWaits(): void {
    if (this.#handlerEnd === undefined) return;
    for (const each of this.#open)
      if (this.isUnmarked(each) && this.#branchOf(each) !== this.#handlerEnd.branch)
        this.#attempt.warn(
          `${each.kind} ${each.name} and what follows it are given up, because the cancelled handler has ended; if it is a cleanup, give it { cancellable: false }`,
        );
  }

  /** Whether this follows a `Cancelled` without being marked as a cleanup. It may be the next job of a limiter, or a retry. */
  isUnmarked(operation: Operation): boolean {
    return this.#informed?.has(operation) === true && operation.behaviour.cancellable !== false;
  }

  /**
   * Call for each new failure, before `thrown`. A `Promise.all` that has already thrown `Cancelled` discards it, so only the log can show it.
   * Nor does a `Cancelled` that leaves the handler count as an unfinished cleanup.
   */
  failed(operation: Operation, error: unknown): void {
    const { kind, name } = operation;
    if (this.#informed === null || this.timeFor(operation) !== null) return;
    const advice = isCancellation(error)
      ? "; it has used a signal from before the cancellation, so use the step's own, as in ({ signal }) => …"
      : '';
    this.#attempt.warn(`${kind} ${name} failed during the cleanup: ${taskErrorOf(error).message}${advice}`);
  }

  unhandled(error: unknown): void {
    this.#awaited = this.#awaited.filter((each) => each !== error);
  }

  /**
   * Call right after settling an operation. The language fixes the order of promise jobs: code that awaits the operation continues in the
   * second job from here, and code that awaits a combinator of it in the third at the earliest.
   */
  settled(): void {
    if (this.#informed === null) return;
    this.#isDirect = true;
    queueMicrotask(() => queueMicrotask(() => (this.#isDirect = false)));
  }

  error(): Cancelled {
    return new Cancelled(this.#attempt.cancellation?.isExpiry ?? false);
  }

  /** Aborts the handler's signal, once. The cleanup gets a new one. */
  signal(): void {
    if (this.#isSignalled) return;
    this.#isSignalled = true;
    this.#attempt.renewSignal(this.error());
  }

  /** Ledger time until which a running step delays the `Cancelled` of other work. */
  get #stepsEndAt(): number {
    return (this.#attempt.cancellation?.at ?? Infinity) + Math.min(STEP_DELAY_MS_MAX, this.cleanupMs / 2);
  }

  /** Another step of the handler that is no cleanup, and may yet have an effect. */
  #runningBeside(operation: Operation | null): Operation | undefined {
    return [...this.#open].find(
      (each) =>
        each !== operation &&
        each.scope === null &&
        isRunningStep(each) &&
        this.#informed?.has(each) !== true &&
        this.#givingUp?.has(each) !== true,
    );
  }

  #warnOfHiddenEffects(operation: Operation, mailbox: Mailbox | undefined): void {
    const running = this.hasThrown ? undefined : this.#runningBeside(operation);
    for (const warning of [
      warningOfHiddenEffects(operation, running, mailbox),
      warningOfUnawaitedChildren(operation),
    ])
      if (warning !== null) this.#attempt.warn(warning, { isAboutReplay: true });
  }

  #branchOf(operation: Operation | null): Operation | undefined {
    return operation === null ? undefined : this.#informed?.get(operation);
  }
}

function isRunningStep({ kind, state }: Operation): boolean {
  return kind === 'step' && (state === 'running' || state === 'finished');
}
