/**
 * Runs the operations of one scope, which is the handler or one try of a step. It works in turns: a turn delivers at most one outcome, and the
 * next turn comes when the scope's code has reacted as far as it can without waiting. Recorded outcomes come first, as its `ReplayRule` allows. New
 * ones follow in the order of their ledger times, and get their place in the history before the code sees them.
 */
import { recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { AttemptParts } from './attempt-parts.ts';
import { notBegun } from './cancellation.ts';
import { LateWork } from './catch-up.ts';
import { Deadline } from './deadline.ts';
import { newTimeOf, recordedTimeOf } from './end-times.ts';
import { interruptedEnd, replayedOutcome, withCurrentReason } from './ends.ts';
import { NewEnds, type OrderedEnd } from './new-ends.ts';
import { OpenWaits, type DueWait } from './open-waits.ts';
import {
  forever,
  type End,
  type EndRecord,
  type PendingWait,
  type Operation,
  type StepOutcome,
  type StepTry,
} from './operation.ts';
import { GRACE_MS, UNPROMPTED_GRACE_MS, type ReplayMode, type ReplayRule } from './replay-rule.ts';
import { carriesSends, type HeldSends } from './held-sends.ts';
import { History } from './history.ts';
import type { NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import { currentContext } from '../../tasks/own-context.ts';
import type { UndoRule } from './undo-rule.ts';

export interface JournalParts extends AttemptParts {
  readonly mode: ReplayMode;
  /** Only for a method of an actor. */
  readonly heldSends: HeldSends | null;
  /** Null until the handler declares an undo or a commit, unless its records have one. */
  readonly undos: UndoRule | null;
  guardRedacted(value: unknown, source: Operation, isThrown?: boolean): void;
}

/** An outcome as it is delivered, recorded or new. */
export interface Delivery {
  readonly operation: Operation;
  readonly outcome: StepOutcome;
  readonly order: number;
  readonly record: Pick<EndRecord, 'mark' | 'message'> | null | undefined;
  readonly isReplayed: boolean;
  /** Only of a recorded outcome. */
  readonly saved?: SavedValue;
  /** Only of a new outcome: it is in the ledger before any step that it leads to. */
  readonly precedesEffects?: boolean;
}

/** What the owner of a scope adds to its turns. */
export interface ScopeListener {
  /** Returns false if nothing more may happen. */
  beforeTurn(): boolean;
  /** The outcome has been given, and the scope's code has yet to react. */
  delivered(delivery: Delivery): void;
  /** Nothing runs, and nothing can happen before one of these waits ends. */
  idle?(waits: readonly PendingWait[]): void;
}

/** Why the scope's code is running. */
interface Reaction {
  /** The operation whose outcome it is reacting to, `start` before the first turn, and null if only I/O outside steps can make it go on. */
  readonly cause: Operation | 'start' | null;
  /** When I/O outside steps made it go on, and whether work was open then. */
  unprompted?: { readonly at: number; readonly isBesideWork: boolean };
}

export class ScopeSequencer {
  /** Null if the scope has no records. */
  replay: ReplayRule | null;
  /** Null until the scope needs them. Only the handler's scope can wait. */
  waits: OpenWaits | null = null;
  /** The highest order that has been delivered. */
  delivered: number;
  deliveries = 0;
  /** The latest ledger time among the outcomes that have been delivered. */
  latestEndAt = 0;
  /** Grows whenever something has happened. */
  changes = 0;
  #reaction: Reaction = { cause: 'start' };
  readonly #parts: JournalParts;
  readonly #scope: StepTry | null;
  readonly #listener: ScopeListener;
  readonly #lateWork: LateWork;
  readonly #ends: NewEnds;
  /** Operations that are `held`, and waits whose withdrawal is. */
  #held: Operation[] = [];
  #openCount = 0;
  /** How many of the open operations are background waits. */
  #backgroundCount = 0;
  /** The wait that is due and works out its outcome. No other outcome may come before it. */
  #resuming: DueWait | null = null;
  #saving = 0;
  #isScheduled = false;
  #isStopped = false;
  #grace: Deadline | undefined;
  #alarm: Deadline | undefined;

  /** `delivered`: the order after which the scope begins. */
  constructor(parts: JournalParts, scope: StepTry | null, listener: ScopeListener, delivered = 0) {
    const names = parts.records.namesIn(scope?.operation.name ?? null);
    this.#parts = parts;
    this.#scope = scope;
    this.#listener = listener;
    this.delivered = delivered;
    this.replay = names === undefined ? null : this.#ruleFor(new History(parts.records, names));
    this.#lateWork = new LateWork(parts);
    this.#ends = new NewEnds(parts, () => this.schedule());
  }

  get cause(): Reaction['cause'] {
    return this.#reaction.cause;
  }

  /** Like `cause`, but null before the first turn. */
  get causingEnd(): Operation | null {
    return this.cause === 'start' ? null : this.cause;
  }

  get isInDoubt(): boolean {
    return this.replay?.isInDoubt === true;
  }

  /** Call when the scope's code has ended. `result` is what the handler has returned, if it has. */
  refusalToEnd(result?: unknown): Error | null {
    return this.replay?.refusalToEnd(this.#firstHeld, result) ?? null;
  }

  /** Call when the attempt has another mode. A rule cannot take over open work, so returns false if there is any. */
  changeRule(): boolean {
    if (this.replay === null) return true;
    if (this.#openCount === 0) this.replay = this.#ruleFor(this.replay.history);
    return this.#openCount === 0;
  }

  openWaits(): OpenWaits {
    const { attempt, recorder, cancellation } = this.#parts;
    return (this.waits ??= new OpenWaits(attempt, recorder, cancellation, () => this.schedule()));
  }

  /** Registers an operation that the code has begun. The caller then replays or runs it. */
  open(operation: Operation): void {
    const now = this.#parts.attempt.now();
    const reaction = this.#reaction;
    if (reaction.cause === null && this.#scope === null)
      reaction.unprompted ??= { at: now, isBesideWork: this.#openCount > this.#backgroundCount };
    operation.isUnprompted = reaction.unprompted?.isBesideWork === true;
    operation.startedAt = reaction.unprompted?.at ?? now;
    operation.after = this.delivered;
    operation.lagMs = this.causingEnd?.lagMs ?? 0;
    operation.deliveries = this.deliveries;
    this.#openCount += 1;
    if (operation.behaviour.isBackground === true) this.#backgroundCount += 1;
    this.#parts.work.add(operation);
    this.schedule();
  }

  /** Gives the operation its recorded outcome, in its turn. */
  replayEnd(operation: Operation, name: string, saved: SavedValue): void {
    operation.state = 'replaying';
    operation.hasRecordedEnd = true;
    operation.isRefused = saved.kind === recordKinds.failure && carriesSends(operation.kind);
    this.#parts.heldSends?.starting(operation, saved);
    this.#grace?.reset();
    const claim = this.replay?.beganRecorded(operation, name, this.cause !== null) ?? null;
    const known = (outcome: StepOutcome): void => {
      // The record of another scope has no order in this one.
      if (claim === null) this.#deliverRecorded(operation, saved, outcome, 0);
      else claim.outcome = outcome;
      this.schedule();
    };
    const outcome = replayedOutcome(saved, operation);
    if (outcome instanceof Promise)
      outcome.then(known, (error: unknown) => void this.#parts.work.fail(error, operation));
    else known(outcome);
  }

  /** Runs an operation that has no recorded outcome, as soon as it may have an effect. */
  run(operation: Operation): void {
    const { name, kind, saved } = operation;
    if (saved === undefined) this.replay?.beganNew(operation);
    else {
      this.#grace?.reset();
      this.replay?.beganRecorded(operation, name, this.cause !== null);
    }
    this.#lateWork.begun(operation);
    this.#ends.begun(operation);
    // A wait that has begun only goes on waiting. Added work lets the replay go first, which may raise a doubt.
    // So does a step with a signal, which the handler may abort after one of the recorded outcomes.
    const mustWait =
      (saved === undefined || kind === 'step') &&
      (operation.isAdded ||
        (operation.behaviour.abortsTries === true && this.replay !== null) ||
        this.#held.length > 0 ||
        this.#isHeld(operation) ||
        this.#parts.failures.isUndecided(this.#scope));
    if (mustWait) {
      operation.context = currentContext();
      this.#held.push(operation);
    } else this.start(operation);
  }

  start(operation: Operation): void {
    const { cancellation } = this.#parts;
    const { behaviour, saved, context } = operation;
    if (this.#parts.undos?.withholds(operation) === true) {
      this.schedule();
      return;
    }
    operation.state = 'running';
    if (this.#startsLater(operation)) return;
    this.replay?.starting(operation);
    this.#parts.heldSends?.starting(operation, saved);
    if (operation.isAdded && cancellation.timeFor(operation) !== null && this.replay?.hasResultAhead === true)
      cancellation.addedBefore(operation);
    const forReplay = cancellation.waitForReplay(operation);
    if (forReplay !== null) void this.park(operation, forReplay).then(() => this.start(operation));
    else if (saved === undefined && !operation.isCutOff && cancellation.timeFor(operation) !== null)
      void this.park(operation, notBegun);
    else if (saved === undefined && behaviour.signal?.aborted === true) this.#withdraw(operation);
    else
      (context?.runInAsyncScope(() => behaviour.run(operation)) ?? behaviour.run(operation)).then(
        (end) => this.#ran(operation, end),
        (error: unknown) => this.reject(operation, error),
      );
  }

  /** Resolves when the wait is due, and never if it is withdrawn or cancelled. */
  park(operation: Operation, wait: PendingWait): Promise<void> {
    this.#parts.work.executing.delete(operation);
    if (!operation.isOpen) {
      this.#giveUp(wait);
      return forever();
    }
    operation.state = 'waiting';
    if (wait.isPause !== true) operation.closing?.resolve();
    this.#leave(operation);
    const due = this.openWaits().add(operation, wait);
    this.withdrawIfAborted(operation);
    return due;
  }

  /** A withdrawal cancels children, and so is an effect. */
  withdrawIfAborted(operation: Operation): void {
    if (operation.state !== 'waiting' || operation.behaviour.signal?.aborted !== true) return;
    if (operation.behaviour.isBackground !== true) this.replay?.withdrawing();
    if (this.#isHeld(operation)) this.#held.push(operation);
    else this.#withdraw(operation);
    this.schedule();
  }

  /**
   * Takes no turn until a `save` is answered. A replay skips that write, so its duration must not decide a race, and the code after it
   * has the same cause as the code before it. Other code that runs meanwhile was led there by I/O outside steps.
   */
  async pauseFor(save: Promise<void>): Promise<void> {
    const reaction = this.#reaction;
    this.#saving += 1;
    try {
      await save;
    } finally {
      this.#saving -= 1;
      this.#reaction = reaction;
      this.schedule();
    }
  }

  /** Bad input is found again by every attempt, so it has neither a record nor an order. */
  reject(operation: Operation, error: unknown): void {
    if (!operation.isOpen) return;
    this.#close(operation);
    operation.isRefused = carriesSends(operation.kind);
    if (operation.isRefused) this.#parts.heldSends?.failed(operation);
    this.#parts.failures.add({ operation, error, store: null });
    operation.settle({ error });
  }

  /** Throws `Cancelled` where a loop has swallowed it. Every attempt does so again, so it needs neither a record nor an order. */
  cancelAgain(operation: Operation): void {
    const error = this.#parts.cancellation.error();
    this.#close(operation);
    this.#parts.failures.own(error);
    operation.settle({ error });
  }

  /** Leaves an operation unsettled for ever. */
  drop(operation: Operation): void {
    if (!operation.isOpen) return;
    if (operation.wait !== null) this.#giveUp(operation.wait);
    this.#close(operation);
    operation.state = 'dropped';
  }

  /** Call when the attempt fails or is handed back, so that the results of finished steps are not lost. */
  storeResults(): void {
    this.#ends.orderResults(this.waits);
  }

  /** Takes the next turn once the code has done what it can do without waiting. */
  schedule(): void {
    this.changes += 1;
    if (this.#isScheduled || this.#isStopped) return;
    this.#isScheduled = true;
    this.#parts.attempt.afterMicrotasks(() => {
      this.#isScheduled = false;
      if (this.#isStopped) return;
      this.#reaction = { cause: null };
      if (this.#saving === 0) this.#turn();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#grace?.reset();
    this.#alarm?.reset();
    this.waits?.stop();
  }

  /** Goes on after `stop`, in the next attempt of a parked handler. */
  restart(): void {
    this.#isStopped = false;
    this.#lateWork.restart();
    this.openWaits().restart();
    this.schedule();
  }

  #turn(): void {
    const { replay } = this;
    if (!this.#listener.beforeTurn()) return;
    if (this.#parts.failures.isUndecided(this.#scope) && !this.#parts.failures.storeHandled(this.#scope))
      return;
    const claim = replay?.next() ?? null;
    if (claim !== null) {
      if (claim.outcome === null) return;
      replay?.take(claim);
      this.#deliverRecorded(claim.operation, claim.entry.saved, claim.outcome, claim.entry.order);
    } else if (this.#held.some((each) => !this.#isHeld(each))) this.#startHeld();
    else if (this.#resuming === null && this.waits?.catchUp() !== true) this.#advance();
  }

  #ruleFor(history: History): ReplayRule {
    const parts = this.#parts;
    const reject = (operation: Operation, error: unknown): void => this.reject(operation, error);
    return parts.mode.ruleFor({ parts, step: this.#scope, history, reject });
  }

  /** Whether it first waits for the work that a failure has left open. The attempt keeps its slot meanwhile. */
  #startsLater(operation: Operation): boolean {
    const { attempt, stragglers } = this.#parts;
    const turn = stragglers.before(operation);
    if (turn === null) return false;
    operation.context ??= currentContext();
    operation.behaviour.readAhead?.();
    void turn.then(() => {
      if (operation.isOpen && !attempt.isEnding) this.start(operation);
    });
    return true;
  }

  #isHeld(operation: Operation): boolean {
    return this.replay?.holds(operation) === true;
  }

  get #firstHeld(): NamedOperation | null {
    const [held] = this.#held;
    return held === undefined ? null : { kind: held.kind, name: held.name };
  }

  #startHeld(): void {
    const free = this.#held.filter((each) => !this.#isHeld(each));
    this.#held = this.#held.filter((each) => this.#isHeld(each));
    for (const operation of free) {
      if (operation.state === 'held') this.start(operation);
      else this.withdrawIfAborted(operation);
    }
    this.schedule();
  }

  /** Delivers the earliest new outcome that the replay allows, or else decides what to wait for. */
  #advance(): void {
    const { replay, waits } = this;
    const due = this.#lateWork.notHeld(waits?.due(this.#isBusy) ?? [], waits?.mailbox);
    if (this.#lateWork.heldUntil !== null) this.#turnAt(this.#lateWork.heldUntil);
    const ends = (): Operation[] =>
      [...due.filter(isEnd), ...this.#ends.finished]
        .sort((a, b) => a.at - b.at)
        .map(({ operation }) => operation);
    const blocked = replay?.blockedAmong(ends) ?? null;
    const mayPass = (operation: Operation): boolean =>
      blocked === null || replay?.mayPass(operation) === true;
    const first = due.find((each) => !isEnd(each) || mayPass(each.operation));
    this.#ends.orderBefore(first?.at ?? Infinity, mayPass, waits);
    const { next } = this.#ends;
    if (next?.isStored === true) this.#deliverNew(next);
    else if (next !== undefined) this.#watch();
    else if (first !== undefined) this.#resume(first);
    else if (this.#ends.finished.some(({ operation }) => mayPass(operation))) this.#watch();
    else if (replay !== null && blocked !== null) this.#stalled(replay, blocked);
    else if (this.#held.length > 0) this.#awaitResolution();
    else if (waits !== null && waits.size > 0) this.#rest(waits);
  }

  #turnAt(time: number): void {
    (this.#alarm ??= new Deadline(this.#parts.attempt, 'ledger', () => this.schedule())).fireBy(time);
  }

  /** Whether anything keeps the attempt from suspending. */
  get #isBusy(): boolean {
    const { operations, executing, commits, isExpected } = this.#parts.work;
    // These spare a search among thousands of waits in each turn.
    if (executing.size > 0 || this.#ends.next !== undefined || this.#ends.finished.length > 0) return true;
    if (operations.size > (this.waits?.size ?? 0))
      for (const { state } of operations) if (state === 'running' || state === 'finished') return true;
    if (this.#lateWork.heldUntil !== null) return true;
    return commits > 0 || this.waits?.holdsSlot === true || isExpected?.() === true;
  }

  #stalled(replay: ReplayRule, blocked: readonly Operation[]): void {
    const { attempt } = this.#parts;
    // A step that waits only behind the blocked ends may be added work, and lead to what they miss.
    const waiting = [...new Set([...blocked, ...this.#ends.finished.map(({ operation }) => operation)])];
    const stall = replay.stall(waiting, attempt.now());
    if (stall.awaits === 'handler' && stall.ms < Infinity && this.#hasWaited(stall.ms)) {
      const refusal = replay.endStall(waiting);
      if (refusal === null) this.schedule();
      else void this.#parts.work.fail(refusal);
    } else if (stall.awaits === 'handler') this.#watch();
    else if (this.#isBusy) {
      this.#turnAt(stall.until);
      this.#watch();
    } else {
      const added = this.openWaits().conditions(blocked);
      this.#listener.idle?.([...added, { until: stall.until, listed: { kind: 'replay' } }]);
    }
  }

  /** New work is held by a doubt, which only I/O outside steps or a running step can still resolve. */
  #awaitResolution(): void {
    if (!this.#hasWaited(this.#ends.hasRunningStep ? UNPROMPTED_GRACE_MS : GRACE_MS)) this.#watch();
    else void this.#parts.work.fail(this.replay?.refusal(this.#firstHeld), this.#scope?.operation);
  }

  #rest(waits: OpenWaits): void {
    // With background waits alone, the handler is busy with I/O outside steps.
    const isBusy = this.#isBusy || this.#openCount === this.#backgroundCount;
    if (isBusy || !this.#hasWaited(this.replay?.graceBeside(waits.operations) ?? 0)) this.#watch();
    else this.#listener.idle?.(waits.conditions());
  }

  /** Whether the code has had this long to reach recorded work, and no late branch is expected. If not, a turn follows when it has. */
  #hasWaited(ms: number): boolean {
    const { attempt, late, work } = this.#parts;
    if (this.#scope !== null || !late.isAwaiting)
      return (
        ms === 0 || (this.#grace ??= new Deadline(attempt, 'local', () => this.schedule())).hasPassed(ms)
      );
    late.await((error) => (error === null ? this.schedule() : void work.fail(error)));
    return false;
  }

  /** The attempt stays, so it must itself notice what ends its waits. */
  #watch(): void {
    const { outbox } = this.#parts;
    if (this.waits === null || this.waits.size === 0) return;
    if (!this.waits.hasOnlyUnrecordedSleep) this.waits.recordBeginnings();
    if (outbox.isUrgent) void outbox.flush();
    this.waits.watch(this.#ends.finished.at(-1)?.at ?? 0);
  }

  #resume(due: DueWait): void {
    const { operation, isCancelled } = due;
    if (isEnd(due)) this.#resuming = due;
    this.#lateWork.resumed(due);
    operation.state = 'running';
    if (isCancelled) {
      const error = this.#parts.cancellation.error();
      this.#parts.cancellation.interrupting(operation, this.waits?.mailbox);
      this.#finish(
        operation,
        operation.wait?.cancelledEnd?.(error) ?? interruptedEnd(operation, error),
        due.at,
      );
    } else this.waits?.resume(operation);
    this.schedule();
  }

  /** The end of the attempt also aborts signals, and must not be taken for the handler's wish. */
  #withdraw(operation: Operation): void {
    const { isEnding, interruption } = this.#parts.attempt;
    if (isEnding || interruption?.isVisible === false) return;
    if (operation.behaviour.isBackground === true) this.drop(operation);
    else this.#finish(operation, interruptedEnd(operation, operation.behaviour.signal?.reason), 0);
  }

  #ran(operation: Operation, end: End): void {
    const { attempt, undos } = this.#parts;
    const ending = undos === null || this.#scope !== null ? end : undos.finished(operation, end);
    if (ending !== null) this.#finish(operation, ending, attempt.now());
  }

  /** `at`: when it ended, unless it is a wait that was due. */
  #finish(operation: Operation, end: End, at: number): void {
    const { attempt, work } = this.#parts;
    const { interruption } = attempt;
    work.executing.delete(operation);
    if (interruption?.isVisible === true)
      this.reject(operation, 'error' in end.outcome ? end.outcome.error : interruption.reason);
    else if (operation.isOpen) {
      const dueAt = this.#resuming?.operation === operation ? this.#resuming.at : null;
      // Nothing can come before the result of a step that is alone, so its commit need not wait for a turn.
      const isUrgent =
        end.stored === 'first' &&
        (attempt.isEnding || (this.#openCount === 1 && this.replay?.blocks(operation) !== true));
      operation.state = 'finished';
      if (!isUrgent) this.#leave(operation);
      if (isUrgent || (dueAt !== null && !attempt.isEnding))
        this.#ends.order({ operation, end, at: dueAt ?? at }, this.waits);
      else this.#ends.finished.push({ operation, end, at });
    }
    work.onProgress?.();
  }

  #deliverRecorded(operation: Operation, saved: SavedValue, recorded: StepOutcome, order: number): void {
    const outcome = withCurrentReason(recorded, saved, operation);
    const { kind, journal: record } = saved;
    if (!operation.isOpen) {
      this.schedule();
      return;
    }
    if (
      'error' in outcome &&
      (kind === recordKinds.failure || (record !== undefined && record.mark !== 'withdrawn'))
    )
      this.#parts.failures.replayed(operation, saved, outcome.error, this.replay !== null);
    if ('error' in outcome && kind === recordKinds.failure)
      this.replay?.restoredFailure(operation, saved, outcome.error);
    this.#lateWork.replayed(operation, saved);
    this.latestEndAt = Math.max(this.latestEndAt, recordedTimeOf(saved));
    this.#deliver({ operation, outcome, order, record, isReplayed: true, saved });
  }

  #deliverNew(ordered: OrderedEnd): void {
    const { operation, end } = ordered;
    const order = operation.behaviour.declared?.role === 'undoes' ? 0 : ordered.order;
    this.#ends.take(ordered);
    this.latestEndAt = Math.max(this.latestEndAt, newTimeOf(ordered));
    const { outcome, record, stored } = end;
    this.#deliver({
      operation,
      outcome,
      order,
      record,
      isReplayed: false,
      precedesEffects: stored !== 'lazily' && stored !== 'withNextStep',
    });
  }

  #deliver(delivery: Delivery): void {
    const { operation, outcome, order } = delivery;
    if (order !== 0) this.replay?.delivered(operation, order);
    this.delivered = Math.max(this.delivered, order);
    this.deliveries += 1;
    this.#reaction = { cause: operation };
    this.#close(operation);
    if ('error' in outcome) {
      this.#parts.failures.own(outcome.error);
      if (this.#scope === null && delivery.record?.mark !== 'cancelled')
        this.#parts.stragglers.failing(operation);
      // The first run gets the very error that a step has thrown.
      if (delivery.isReplayed || operation.kind !== 'step')
        this.#parts.guardRedacted(outcome.error, operation, true);
    }
    operation.settle(outcome);
    this.#listener.delivered(delivery);
  }

  #giveUp({ keys }: PendingWait): void {
    const cancel = keys?.() ?? [];
    for (const key of cancel) this.waits?.mailbox.open.delete(key);
    if (cancel.length > 0) this.#parts.outbox.add({ cancel }, 'soon');
  }

  /** The operation stops waiting, or working out the outcome of its wait. */
  #leave(operation: Operation): void {
    this.waits?.remove(operation);
    if (this.#resuming?.operation === operation) this.#resuming = null;
    this.schedule();
  }

  #close(operation: Operation): void {
    const { work } = this.#parts;
    if (work.operations.has(operation)) {
      this.#openCount -= 1;
      if (operation.behaviour.isBackground === true) this.#backgroundCount -= 1;
    }
    if (operation.state === 'held') this.#held = this.#held.filter((each) => each !== operation);
    work.remove(operation);
    this.replay?.closed(operation);
    this.#ends.closed(operation);
    this.#leave(operation);
  }
}

/** The handler does not see the end of a pause between two tries. */
function isEnd({ operation, isCancelled }: DueWait): boolean {
  return isCancelled || operation.wait?.isPause !== true;
}
