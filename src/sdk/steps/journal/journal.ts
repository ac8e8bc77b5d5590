/**
 * The steps and waits of one attempt. It makes a handler behave as in one process that never crashes: work that has a record is not
 * done again, and ends reach the handler in the same order in every attempt. docs/internals/design.md#the-journal has the rules.
 */
import { failureName, isWait } from '../../../domain/workflows/step-kinds.ts';
import type { WorkflowAttempt, SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { GracefulCancel } from './cleanup.ts';
import type { Definition } from '../definition.ts';
import { Ending } from './ending.ts';
import { interruptedEnd } from './ends.ts';
import { Failures, type FailureRecord, type Next } from './failures.ts';
import { History } from './history.ts';
import { LateBranches } from './late-branches.ts';
import { Mailbox } from './mailbox.ts';
import { checkName, misuse, StepNames } from './names.ts';
import {
  forever,
  idOf,
  Operation,
  type Behaviour,
  type End,
  type Settlement,
  type StepTry,
  type OpenWait,
} from './operation.ts';
import { PendingChanges } from './pending-changes.ts';
import { Recorder, type Place } from './recorder.ts';
import { Delivery, type Finished, type PlacedEnd, type DeliveryHost } from './delivery.ts';
import { Replay, sinceIn, type GivenEnd } from './replay.ts';
import { enclosingScope } from './step-scope.ts';
import { WaitSignals } from './wait-signals.ts';
import { workflowBoundsIn } from '../../../domain/base/workflow-bounds.ts';

export class Journal implements DeliveryHost {
  readonly attempt: WorkflowAttempt;
  readonly history: History;
  readonly outbox: PendingChanges;
  readonly recorder: Recorder;
  readonly names: StepNames;
  readonly late: LateBranches;
  readonly cleanup: GracefulCancel;
  readonly delivery: Delivery = new Delivery(this);
  readonly replay: Replay = new Replay(this);
  readonly failures = new Failures();
  readonly ending: Ending = new Ending(this);
  /** Inner steps included. */
  readonly open = new Set<Operation>();
  /** Steps whose function is running, or whose result is being checked. */
  readonly executing = new Set<Operation>();
  saving = 0;
  hasRunStep = false;
  /** The sent message that the handler took last, until something has come of it. */
  lastMessage: number | undefined;
  /** The handler's own steps that have no place in the history yet, oldest first. */
  readonly #steps = new Set<Operation>();
  /** Work that may not begin while the replay is astray. */
  #gated: (() => void)[] = [];
  #signals: WaitSignals | undefined;
  readonly #definition: () => Definition;
  #mailbox: Mailbox | undefined;
  #delivered = 0;
  #openWaits = 0;
  #hasBegun = false;

  constructor(attempt: WorkflowAttempt, definition: () => Definition) {
    this.#definition = definition;
    this.attempt = attempt;
    this.history = new History(attempt.saved);
    this.names = new StepNames(attempt.saved, workflowBoundsIn(attempt.reachableFormat));
    this.late = new LateBranches(attempt);
    this.cleanup = new GracefulCancel(attempt, this.history.cancelledOrder);
    this.outbox = new PendingChanges({
      attempt,
      shown: () => this.#mailbox?.shown,
      onStored: () => this.ending.stored(),
      onRefused: (error, step) => this.ending.refused(error, step),
    });
    this.recorder = new Recorder(attempt, this.history, this.outbox);
    attempt.supervisor = this.ending;
    attempt.writer = () => this.#scope();
    attempt.runningSteps = () => [...this.executing];
    attempt.onCancellation = () => this.#cancelRunning();
  }

  /** Created lazily, since an attempt that only runs steps needs none. */
  get mailbox(): Mailbox {
    return (this.#mailbox ??= new Mailbox(this.attempt));
  }

  get definition(): Definition {
    return this.#definition();
  }

  get isOrdered(): boolean {
    return this.recorder.isOrdered;
  }

  /** Begins a step or wait, or replays it. `describe` throws for bad input. */
  begin(name: string, kind: Behaviour['kind'], describe: () => Omit<Behaviour, 'kind'>): Promise<unknown> {
    const scope = this.#scope();
    const refusal = this.ending.refusalToBegin(scope, name);
    if (refusal !== null) return refusal;
    let operation: Operation;
    try {
      checkName(name, kind);
      operation = new Operation(name, Object.assign(describe(), { kind }), scope);
    } catch (error) {
      const failed = new Operation(`of ${kind}`, { kind } as Behaviour, scope);
      this.#reject(failed, error);
      return failed.promise;
    }
    const problem = this.#claim(operation);
    if (problem !== null) return this.fail(problem, operation);
    this.#start(operation);
    return operation.promise;
  }

  /** Registers the name of a `save`. Returns what the caller must return instead of saving, or null. */
  claimForSave(name: string): Promise<never> | null {
    const scope = this.#scope();
    const refusal = this.ending.refusalToBegin(scope, null);
    if (refusal !== null) return refusal;
    const problem = this.names.claimForSave(name) ?? this.#declare();
    if (problem !== null) return this.fail(problem);
    this.failures.goOn(scope, { id: idOf(name, 1), name });
    return null;
  }

  /** The order of the latest end that the handler was given. */
  get delivered(): number {
    return this.#delivered;
  }

  /** Resolves when the wait is due, and never if it is withdrawn or cancelled. */
  park(operation: Operation, wait: OpenWait): Promise<void> {
    this.executing.delete(operation);
    if (!this.open.has(operation)) {
      this.#giveUp(wait);
      return forever();
    }
    const due = this.delivery.park(operation, wait);
    this.#withdrawIfAborted(operation);
    return due;
  }

  /** Commits after everything that came before. Rejects only if these changes themselves are refused for good. */
  async commit(changes: Changes): Promise<void> {
    this.saving += 1;
    let refusal: { readonly error: unknown } | null = null;
    try {
      await this.outbox.flush();
      await this.attempt.commit(this.outbox.withShown(changes));
    } catch (error) {
      refusal = { error };
    }
    this.saving -= 1;
    this.delivery.poke();
    this.ending.stored();
    if (refusal === null) return;
    await this.ending.unlessOwnCondition(refusal.error);
    throw refusal.error;
  }

  /** Ends the attempt where no `catch` sees it. */
  fail(error: unknown, operation?: Operation): Promise<never> {
    // The steps that wait for this call would hold up the report.
    for (let each = operation ?? this.#scope()?.operation; each !== undefined; each = each.scope?.operation)
      this.executing.delete(each);
    this.ending.stored();
    return this.attempt.fail(error, operation === undefined ? undefined : { step: operation.name });
  }

  /** Leaves an operation unsettled for ever, and stops its work. */
  drop(operation: Operation, reason: unknown): void {
    const { wait, running } = operation;
    if (wait !== null) this.#giveUp(wait);
    this.#close(operation);
    this.executing.delete(operation);
    this.#steps.delete(operation);
    this.delivery.forget(operation);
    running?.abandon(reason);
    for (const inner of running?.inner ?? []) this.drop(inner, reason);
  }

  mayAdvance(): boolean {
    if (this.attempt.isEnding) return false;
    if (this.#gated.length > 0) {
      if (!this.isAstray) for (const run of this.#gated.splice(0)) run();
      else if (!this.delivery.isPatient()) void this.fail(this.failures.astray());
    }
    return this.ending.mayAdvance();
  }

  /** Whether the replay has yet to go on from a stored failure as the first run did. */
  get isAstray(): boolean {
    const { unasked, pendingOrder, unaskedWaits } = this.history;
    return this.failures.isAstray((unasked > 0 && pendingOrder > this.#delivered) || unaskedWaits.size > 0);
  }

  cancelledAt(operation: Operation): number | null {
    return this.cleanup.timeFor(operation);
  }

  cancel(operation: Operation): void {
    // Waits that were due before the cancellation end first, and as they would have.
    this.#finish(
      operation,
      interruptedEnd(operation, this.cleanup.error()),
      this.cancelledAt(operation) ?? 0,
    );
  }

  place({ operation, end, at }: Finished): PlacedEnd {
    const order = this.recorder.nextOrder();
    this.#steps.delete(operation);
    operation.hasRecordedEnd = end.stored === 'first';
    const beside = this.#steps.size === 0 ? undefined : this.#steps.values().next().value?.name;
    const placed = {
      operation,
      end,
      at,
      order,
      beside,
      isAlone: this.open.size === 1 && operation.scope === null,
      isReady: end.stored !== 'first',
    };
    if (end.record?.mark === 'cancelled') this.cleanup.thrownAt(order);
    // The handler may have withdrawn the wait because of a failure, which a replay must then meet too.
    if (end.record?.mark === 'withdrawn') this.failures.goOn(null, null);
    if (end.stored !== 'ifHandled') this.#record(operation, end, placed);
    if (placed.isReady) return placed;
    this.#recordBeginnings();
    void this.outbox.flush(operation.name).then(() => {
      placed.isReady = true;
      if (operation.scope === null) this.delivery.poke();
      else this.deliver(placed);
    });
    return placed;
  }

  deliver(place: PlacedEnd): void {
    const { operation, end, order } = place;
    if (!this.open.has(operation)) return;
    if (end.stored === 'ifHandled' && 'error' in end.outcome) {
      const store = (next: Next | null): boolean => this.#storeFailure(operation, end, place, next);
      this.failures.add({ operation, error: end.outcome.error, store });
    }
    if (operation.scope === null) this.replay.goLive();
    this.give(operation, end.outcome, { order, mark: end.record?.mark, message: end.record?.message });
  }

  storeBeginnings(): void {
    this.#recordBeginnings();
    if (this.outbox.isUrgent) void this.outbox.flush();
  }

  onIdle(waits: readonly OpenWait[]): void {
    this.ending.idle(waits, () => this.#recordBeginnings());
  }

  #scope(): StepTry | null {
    return enclosingScope(this) as StepTry | null;
  }

  #claim(operation: Operation): Error | null {
    const { name, kind, scope } = operation;
    if (scope !== null && isWait(kind))
      return misuse(
        `${kind} ${name} is called inside step ${scope.operation.name}, which cannot suspend; move it out of the step`,
      );
    const problem = this.names.claim(operation) ?? this.#declare();
    if (problem === null) this.failures.goOn(scope, operation);
    return problem;
  }

  /** Tells the leader of `cleanupMs` before anything runs that may need cleaning up. */
  #declare(): Error | null {
    const { cleanupMs } = this.definition;
    if (this.#hasBegun || cleanupMs === undefined) return null;
    this.#hasBegun = true;
    this.outbox.add({ cleanupMs }, 'lazily');
    return this.recorder.require('cleanupMs');
  }

  #start(operation: Operation): void {
    const { attempt, recorder, delivery } = this;
    const { name, kind, scope, behaviour } = operation;
    const recordName = recorder.recordNameOf(operation);
    const saved = this.replay.recordOf(operation, recordName);
    const { journal } = saved ?? {};
    operation.seen = this.#delivered;
    operation.after = journal?.after ?? this.#delivered;
    operation.startedAt = journal?.startedAt ?? sinceIn(saved) ?? attempt.now();
    if (scope === null) {
      this.late.begun(name, saved === undefined && delivery.isQuiet);
      this.replay.begun(saved !== undefined);
      delivery.poke();
    }
    if (journal?.mark === 'dropped') return;
    scope?.inner.push(operation);
    this.open.add(operation);
    this.#openWaits += Number(isWait(kind));
    const isEnd =
      journal === undefined
        ? saved !== undefined && behaviour.hasEnded?.(saved.value) !== false
        : journal.order !== undefined;
    if (saved !== undefined && isEnd) this.replay.ask(operation, recordName, saved);
    else this.#run(operation, saved);
  }

  /** Settles the handler's promise. */
  give(operation: Operation, outcome: Settlement, entry: GivenEnd): void {
    if (entry.mark === 'cancelled') this.cleanup.signal();
    this.late.ended(operation.name);
    if (operation.scope === null) {
      this.#delivered = Math.max(this.#delivered, entry.order ?? 0);
      if (operation.kind !== 'step' || 'value' in outcome) this.lastMessage = entry.message?.number;
    }
    this.#close(operation);
    operation.settle(outcome);
  }

  #close(operation: Operation): void {
    if (this.open.delete(operation)) this.#openWaits -= Number(isWait(operation.kind));
    operation.release?.();
    if (operation.scope !== null) this.delivery.poke();
  }

  #run(operation: Operation, saved: SavedValue | undefined): void {
    const { name, kind, scope, behaviour } = operation;
    const { recorder } = this;
    operation.saved = saved;
    this.history.askOpen(name);
    if (this.open.size > 1 && scope === null) recorder.prefer();
    const problem =
      this.names.reserve(name, name) ??
      (this.#openWaits > 1 ? recorder.require(`${kind} ${name} beside another wait`) : null) ??
      (behaviour.needsOrder === undefined ? null : recorder.require(`${behaviour.needsOrder} ${name}`));
    if (problem !== null) {
      void this.fail(problem, operation);
      return;
    }
    if (kind === 'step' && scope === null) this.#steps.add(operation);
    if (behaviour.signal !== undefined) {
      this.#signals ??= new WaitSignals((each) => this.#withdrawIfAborted(each));
      operation.release = this.#signals.listen(behaviour.signal, operation);
    }
    if (saved !== undefined || !this.isAstray) this.#work(operation);
    else void new Promise<void>((resolve) => this.#gated.push(resolve)).then(() => this.#work(operation));
  }

  #work(operation: Operation): void {
    const { behaviour, saved } = operation;
    if (saved === undefined && this.cancelledAt(operation) !== null) this.cancel(operation);
    else if (saved === undefined && behaviour.signal?.aborted === true) this.#withdraw(operation);
    else
      behaviour.run(operation).then(
        (end) => this.#finish(operation, end, this.attempt.now()),
        (error: unknown) => this.#reject(operation, error),
      );
  }

  /** Bad input is found again by every attempt, so it has neither a record nor a place. */
  #reject(operation: Operation, error: unknown): void {
    this.#close(operation);
    this.#steps.delete(operation);
    this.delivery.forget(operation);
    this.failures.add({ operation, error, store: null });
    operation.settle({ error });
  }

  #finish(operation: Operation, end: End, at: number): void {
    this.executing.delete(operation);
    const { interruption, isEnding } = this.attempt;
    if (this.open.has(operation)) {
      if (interruption?.isVisible === true)
        this.#reject(operation, 'error' in end.outcome ? end.outcome.error : interruption.reason);
      else if (operation.scope === null && !isEnding) this.delivery.finish(operation, end, at);
      else if (operation.scope !== null || end.stored === 'first') {
        const placed = this.place({ operation, end, at });
        if (placed.isReady) this.deliver(placed);
      }
    }
    this.ending.stored();
  }

  #withdrawIfAborted(operation: Operation): void {
    if (operation.wait !== null && operation.behaviour.signal?.aborted === true) this.#withdraw(operation);
  }

  /** The end of the attempt also aborts signals, and must not be taken for the handler's wish. */
  #withdraw(operation: Operation): void {
    const { isEnding, interruption } = this.attempt;
    if (isEnding || interruption?.isVisible === false) return;
    this.#finish(operation, interruptedEnd(operation, operation.behaviour.signal?.reason), 0);
  }

  #giveUp({ keys }: OpenWait): void {
    const cancel = keys?.() ?? [];
    for (const key of cancel) this.mailbox.open.delete(key);
    if (cancel.length > 0) this.outbox.add({ cancel }, 'soon');
  }

  #cancelRunning(): void {
    if (this.attempt.isEnding) return;
    for (const operation of this.executing)
      if (this.cancelledAt(operation) !== null) operation.running?.abort(this.cleanup.error());
    this.cleanup.signal();
    this.delivery.poke();
  }

  #recordBeginnings(): void {
    for (const operation of this.delivery.waiting) {
      const { wait } = operation;
      if (wait?.beginning === undefined || operation.isRecorded || operation.saved !== undefined) continue;
      operation.isRecorded = true;
      this.outbox.add(
        { values: [{ ...this.recorder.open(operation, wait.beginning.value), ...wait.beginning }] },
        'soon',
      );
    }
  }

  #record(operation: Operation, end: End, place: Place): void {
    const { record, changes, bytes, stored, writer } = end;
    if (record === null) return;
    for (const key of changes?.cancel ?? []) this.mailbox.open.delete(key);
    const isLazy =
      stored === 'first' ||
      (stored === 'lazily' && this.open.size <= 1 && operation.behaviour.signal === undefined);
    const values = [this.recorder.ended(operation, record, place)];
    const urgency = isLazy || !this.isOrdered ? 'lazily' : 'beforeEffects';
    this.outbox.add(changes === undefined ? { values } : { values, ...changes }, urgency, bytes);
    if (writer !== undefined) this.outbox.keepOutputOf(writer);
  }

  /** Returns whether the failure is stored. */
  #storeFailure(operation: Operation, end: End, place: Place, next: Next | null): boolean {
    const { name, use } = operation;
    const { record } = end;
    if (record?.isFailure !== true) {
      this.#record(operation, end, place);
      return this.isOrdered;
    }
    // Without a record, a later attempt takes the result of the next use for that of this one.
    if (!this.recorder.prefer() && (next === null ? this.ending.hasReturned : next.name === name))
      return false;
    const problem =
      this.recorder.require(`going on after the failure of step ${name}`) ??
      this.names.reserve(failureName(name, use), name);
    const value = { ...(record.value as FailureRecord), ...(next !== null && { next: next.id }) };
    if (problem === null) this.#record(operation, { ...end, record: { ...record, value } }, place);
    else void this.fail(problem, operation);
    return problem === null;
  }
}
