/** How an attempt with steps ends: it suspends, its handler returns or throws, or one of Conclave's own conditions stops it. */
import { stepKinds } from '../../../domain/workflows/step-kinds.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import { given } from '../../../domain/base/fields.ts';
import type { WorkflowAttempt, Supervisor } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { deferralOf } from '../../../runtime/agent/attempts/retry-later.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { Continuation } from '../continuation.ts';
import type { Failures } from './failures.ts';
import type { History } from './history.ts';
import type { LateBranches } from './late-branches.ts';
import type { Mailbox } from './mailbox.ts';
import { misuse } from './names.ts';
import { forever, type Operation, type StepTry, type OpenWait } from './operation.ts';
import type { PendingChanges } from './pending-changes.ts';
import type { Recorder } from './recorder.ts';
import { releaseScopes } from './step-scope.ts';
import type { Finished, Delivery } from './delivery.ts';
import { watchTimeout } from './wait-signals.ts';
import { noteOf, wakeOf } from './wake.ts';

/** What the ending needs of its journal. */
interface JournalParts {
  readonly attempt: WorkflowAttempt;
  readonly history: History;
  readonly mailbox: Mailbox;
  readonly outbox: PendingChanges;
  readonly recorder: Recorder;
  readonly delivery: Delivery;
  readonly failures: Failures;
  readonly late: LateBranches;
  readonly open: ReadonlySet<Operation>;
  readonly executing: ReadonlySet<Operation>;
  readonly saving: number;
  readonly isAstray: boolean;
  readonly hasRunStep: boolean;
  readonly lastMessage: number | undefined;
  place(finished: Finished): unknown;
  drop(operation: Operation, reason: unknown): void;
  fail(error: unknown): Promise<never>;
}

const lost = new Error('the handler has returned, and no longer waits for this step');

export class Ending implements Supervisor {
  readonly #journal: JournalParts;
  /** Messages whose content did not fit among the saved values. They stay unread until the task completes. */
  readonly #readLast: number[] = [];
  #returned: { readonly result: unknown; readonly resolve: (result: unknown) => void } | null = null;
  #hasDroppedLosers = false;
  #isSuspending = false;
  #isOver = false;
  #onStored: (() => void) | null = null;

  constructor(journal: JournalParts) {
    this.#journal = journal;
  }

  get hasReturned(): boolean {
    return this.#returned !== null;
  }

  readAtCompletion(numbers: readonly number[]): void {
    for (const number of numbers) this.#readLast.push(number);
  }

  /** What the caller must return instead of beginning anything, or null. `step` is null for a `save`. */
  refusalToBegin(scope: StepTry | null, step: string | null): Promise<never> | null {
    const { attempt, late } = this.#journal;
    const { interruption } = attempt;
    // A step that is still running may need its inner steps to finish.
    const isClosed = scope === null ? attempt.isEnding || this.hasReturned : scope.state === 'abandoned';
    if (isClosed || this.#isOver) {
      if (scope === null && typeof step === 'string' && !this.hasReturned) late.arrived({ step });
      return forever();
    }
    if (interruption === null) return null;
    if (!interruption.isVisible) return this.#journal.fail(interruption.reason);
    const rejected = Promise.reject(interruption.reason);
    rejected.catch(() => undefined);
    return rejected;
  }

  /** Ends the attempt, and never settles, if a commit was refused for a reason that is not the handler's. */
  async unlessOwnCondition(error: unknown): Promise<void> {
    const { interruption } = this.#journal.attempt;
    if (deferralOf(error) !== null || this.#isOver || interruption?.isVisible === false)
      await this.#journal.fail(error);
  }

  /** The leader has refused changes of the outbox. */
  refused(error: unknown, step: string | undefined): void {
    const { attempt, recorder } = this.#journal;
    const code = error instanceof ConclaveError ? error.code : null;
    if (step !== undefined && (code === 'TOO_LARGE' || code === 'INVALID'))
      void attempt.fail(unstorable(step, error), { step });
    else if (code === 'CONFLICT' && recorder.required !== null && attempt.interruption === null)
      void attempt.fail(new ConclaveError(code, `${recorder.required}: ${(error as Error).message}`));
    else void attempt.fail(error);
    this.stored();
  }

  /** Call when a commit has been answered, or a step has stopped executing. */
  stored(): void {
    const { attempt, delivery } = this.#journal;
    if (!attempt.isEnding) {
      if (this.#isSuspending || this.hasReturned) delivery.poke();
    } else if (!this.#isUnfinished) this.#onStored?.();
  }

  returned(result: unknown): Promise<unknown> {
    const { attempt, late, delivery } = this.#journal;
    if (attempt.isEnding || this.#isOver) {
      late.arrived('return');
      return forever();
    }
    late.stop();
    delivery.poke();
    return new Promise((resolve) => (this.#returned = { result, resolve }));
  }

  threw(thrown: unknown): void {
    const journal = this.#journal;
    const { attempt, failures, outbox, late } = journal;
    if (attempt.isEnding) {
      late.arrived('throw');
      return;
    }
    attempt.settleWithheld(true);
    if (journal.isAstray) {
      void attempt.fail(Object.assign(failures.astray(), { cause: thrown }));
      return;
    }
    const { step, isStored = false } = failures.blame(thrown) ?? {};
    // The failure's record may still be in the outbox.
    if (isStored) void outbox.beforeEffect();
    const isStuck = failures.hasReplayed && !journal.hasRunStep && deferralOf(thrown) !== null;
    const blame = given({ step, message: journal.lastMessage, isStored: isStored || undefined } as const);
    void attempt.fail(isStuck ? stuck(thrown) : thrown, blame);
  }

  unfinished(): Promise<void> | null {
    const journal = this.#journal;
    for (const each of journal.delivery.takeFinished())
      if (each.end.stored === 'first' && journal.open.has(each.operation)) journal.place(each);
    return this.#isUnfinished ? new Promise((resolve) => (this.#onStored = resolve)) : null;
  }

  aborted(reason: Error): void {
    for (const { running } of this.#journal.executing) running?.abort(reason);
  }

  ended(reason: Error): void {
    const { delivery, late, open } = this.#journal;
    this.#isOver = true;
    delivery.stop();
    late.stop();
    releaseScopes(this.#journal);
    for (const { running, release } of open) {
      running?.abandon(reason);
      release?.();
    }
  }

  /** Called at every turn. Returns false if the attempt has ended. */
  mayAdvance(): boolean {
    const journal = this.#journal;
    if (this.#returned === null) return !journal.attempt.isEnding;
    if (!this.#hasDroppedLosers) this.#dropLosers();
    if (journal.attempt.isEnding) return false;
    // What an outer step has left behind when it returned, such as the loser of its race.
    for (const each of journal.open)
      if (each.scope?.state === 'ended' && isLoser(each)) journal.drop(each, lost);
    if (journal.open.size + journal.saving > 0) return true;
    if (journal.outbox.inFlight === 0) this.#complete(this.#returned);
    return false;
  }

  /** Suspends if every branch still waits after the input that is pending now. */
  idle(waits: readonly OpenWait[], recordBeginnings: () => void): void {
    const { attempt, delivery, outbox } = this.#journal;
    this.#isSuspending = true;
    const turn = delivery.turns;
    attempt.setTimer(0, 'local', () => {
      if (attempt.isEnding || this.#isOver || delivery.turns !== turn || !this.#goOn()) return;
      recordBeginnings();
      if (outbox.inFlight === 0) this.#suspend(waits);
    });
  }

  get #isUnfinished(): boolean {
    const { executing, outbox, saving } = this.#journal;
    return executing.size + saving + outbox.inFlight > 0;
  }

  #suspend(waits: readonly OpenWait[]): void {
    const { attempt, history, mailbox, outbox, late } = this.#journal;
    const taken = outbox.take();
    const dormant = Array.from(history.unaskedWaits, ([name, { kind = '', value, journal }]) => ({
      ...{ name, kind, value },
      journal: { after: 0, ...journal, mark: 'dormant' } as const,
    }));
    const changes: Changes = {
      ...taken,
      ...(dormant.length > 0 && { values: [...(taken.values ?? []), ...dormant] }),
      ...given({
        shown: mailbox.shown,
        isCancelSeen: attempt.cancellation === null ? undefined : true,
      } as const),
      note: noteOf(waits),
    };
    for (const { name, behaviour } of this.#journal.delivery.waiting)
      if (behaviour.signal !== undefined) watchTimeout(behaviour.signal, () => late.timedOut(name));
    late.suspending();
    void attempt.suspend(changes, wakeOf(waits, mailbox.open));
  }

  /** Stores the failures that the handler has awaited. One that it has not fails the attempt. Returns whether the attempt goes on. */
  #goOn(): boolean {
    const { attempt, failures } = this.#journal;
    const unawaited = failures.unawaited();
    if (unawaited === undefined) failures.goOn(null, null);
    else void attempt.fail(unawaited.error, { step: unawaited.operation.name });
    return !attempt.isEnding;
  }

  #dropLosers(): void {
    const journal = this.#journal;
    const { attempt, history, failures, recorder, outbox } = journal;
    this.#hasDroppedLosers = true;
    attempt.settleWithheld(true);
    attempt.isReplaying = false;
    if (journal.isAstray) {
      void attempt.fail(failures.astray());
      return;
    }
    history.removeUnasked();
    const losers = [...journal.open].filter((each) => each.scope === null && isLoser(each));
    const maySuspend = [...journal.open].some((each) => each.scope === null && !isLoser(each));
    // What is stored from here on follows from the return, and so from the failures that led to it.
    if (maySuspend) failures.goOn(null, null);
    for (const loser of losers) {
      // A later attempt must not run it, nor let it end before the handler has returned again.
      if (maySuspend && recorder.isOrdered && !loser.hasRecordedEnd) {
        const value = { use: loser.use, generation: attempt.generation };
        outbox.add({ values: [recorder.open(loser, value, { mark: 'dropped' })] }, 'soon');
      }
      journal.drop(loser, lost);
    }
  }

  #complete({
    result,
    resolve,
  }: {
    readonly result: unknown;
    readonly resolve: (result: unknown) => void;
  }): void {
    const { attempt, outbox } = this.#journal;
    if (!this.#goOn() || outbox.inFlight > 0) return;
    if (this.#readLast.length > 0) outbox.add({ read: this.#readLast.splice(0) }, 'lazily');
    // The leader gives up the children of a task that completes, and a task that has completed needs no cleanup.
    const { children: _, votes: _votes, cancel: _cancel, cleanupMs: _ms, ...changes } = outbox.take();
    const isContinued = result instanceof Continuation;
    attempt.completeWith(isContinued ? { ...changes, successor: { payload: result.payload } } : changes);
    this.ended(lost);
    resolve(isContinued ? null : result);
  }
}

/** Whether work that is open when the handler returns is given up. Otherwise it is finished first. */
function isLoser({ kind, promise }: Operation): boolean {
  const { atReturn } = stepKinds[kind];
  return atReturn === 'withdrawn' || (atReturn === 'finishedIfUnawaited' && promise.isObserved);
}

export function unstorable(step: string, error: unknown): Error {
  const { message, code } = error as ConclaveError;
  return misuse(`step ${step} has run, but its result cannot be stored: ${message}`, code, error);
}

function stuck(thrown: unknown): Error {
  return misuse(
    'the handler throws RetryLater after a stored failure, which every later attempt would meet again; throw RetryLater inside the step, or give the step retries',
    'INVALID',
    thrown,
  );
}
