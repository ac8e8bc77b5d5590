/**
 * Applies limits, and pauses of groups, to placement. It parks a group that has no capacity, and wakes it when it may have some.
 *
 * A task that costs more than a window has left reserves the window until it fits. Otherwise cheaper tasks would use up all capacity
 * as it appears, and the task would never start. Tasks of higher priority ignore a reservation.
 *
 * A task that costs more than a limit ever allows is set aside: see `overpriced.ts`.
 */
import { KeyedHeap } from '../../../lib/heap.ts';
import { exceededLimitOf, isExceededBy, limitsOf, capacityAtIn } from '../../limits/limits.ts';
import { RunningCounts } from '../../limits/running-counts.ts';
import {
  costOf,
  countedScopeOf,
  isGroupScope,
  isKindScope,
  kindScopeOf,
  scopesOf,
  type Scoped,
} from '../../limits/scopes.ts';
import type { LedgerEvent } from '../../base/events.ts';
import type { FleetState, Task } from '../../base/state.ts';
import { OverpricedTasks } from './overpriced.ts';
import { scopesOfQueue, type QueueEntry, type Queue, type Queues } from './queues.ts';

interface Reservation {
  readonly task: Task;
  /** Ledger time at which the task fits. */
  readonly until: number;
}

interface Wakeup {
  /** A group or another scope. */
  readonly key: string;
  readonly at: number;
}

export class Limiter {
  readonly overpriced: OverpricedTasks;
  readonly #state: FleetState;
  readonly #queues: Queues;
  /** Null while there is no `running` limit. */
  #running: RunningCounts | null = null;
  /** By scope. One reservation covers a group's own window and the one that it has under the limit of its kind. */
  readonly #reservations = new Map<string, Reservation>();
  readonly #wakeups = new KeyedHeap<Wakeup>((a, b) => a.at < b.at);
  /** The scopes whose window has turned a task away, until a pass has ended at a time when it had capacity for that task. */
  readonly #refusals = new KeyedHeap<Wakeup>((a, b) => a.at < b.at);
  /** When the earliest queue that a window held in this pass has capacity. */
  #queueCapacityAt = Infinity;
  #now = 0;

  constructor(state: FleetState, queues: Queues) {
    this.#state = state;
    this.#queues = queues;
    this.overpriced = new OverpricedTasks(state);
    this.#countIfNeeded();
  }

  /** Ledger time at which a window next has capacity for a task that it holds, or null. */
  get roomAt(): number | null {
    const at = Math.min(this.#queueCapacityAt, this.#wakeups.peek()?.at ?? Infinity);
    return at === Infinity ? null : at;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    this.#running?.observe(event);
    if (type === 'limit.set' || type === 'limit.removed') this.#limitChanged(event.id);
    else if (type === 'task.suspended') this.overpriced.suspended(event.id);
    else if (type === 'work.resumed') this.#wake(event.id);
    else if (type === 'work.paused') this.#releasePaused(event.id);
  }

  /** Call for each task that has been queued, or is no longer pending. */
  checkCost(task: Task): void {
    if (costOf(task.spec) === 1) return;
    this.overpriced.delete(task);
    if (task.status !== 'pending' || exceededLimitOf(this.#state, task.spec) === undefined) return;
    this.release(task);
    this.#queues.remove(task);
    this.overpriced.add(task);
  }

  /** Call when a pending task has ended or resumed. */
  release(task: Task): void {
    if (costOf(task.spec) === 1) return;
    for (const scope of scopesOf(task.spec))
      if (this.#reservations.get(scope)?.task === task) this.#reservations.delete(scope);
  }

  /** Starts a pass of placement at this ledger time. */
  begin(now: number): void {
    this.#now = now;
    this.#queueCapacityAt = Infinity;
    for (let next = this.#wakeups.peek(); next !== undefined && next.at <= now; next = this.#wakeups.peek()) {
      this.#wakeups.remove(next.key);
      this.#queues.wake(next.key);
    }
  }

  /** Call when no further task can start. The tasks that a window has capacity for, and that are still there, wait for something else. */
  endPass(): void {
    const refusals = this.#refusals;
    for (let next = refusals.peek(); next !== undefined && next.at <= this.#now; next = refusals.peek())
      refusals.remove(next.key);
  }

  /** Whether a rate limit of the queue, or of this group, is what its tasks wait for, rather than slots or places. */
  isRateBound(queue: Queue, group: string | null = null): boolean {
    if (this.#refusals.size === 0) return false;
    const hasRefused = (scope: string): boolean => this.#refusals.get(scope) !== undefined;
    return scopesOfQueue(queue).some(hasRefused) || (group !== null && hasRefused(group));
  }

  /** Whether one limit counts this task and those of its group in the other queue. */
  sharesLimit({ bucket }: QueueEntry, other: Queue): boolean {
    const { limits } = this.#state;
    const { name, kindScope } = bucket.group;
    if (limits.size === 0) return false;
    if (name !== null && kindScope !== null && (limits.has(name) || limits.has(kindScope))) return true;
    return scopesOfQueue(bucket.level.queue).some(
      (scope) => limits.has(scope) && scopesOfQueue(other).includes(scope),
    );
  }

  /** Whether every `running` limit of the queue has capacity. */
  hasPlace(queue: Queue): boolean {
    if (this.#running === null) return true;
    for (const scope of scopesOfQueue(queue)) if (this.#isFull(scope, scope)) return false;
    return true;
  }

  /** Whether the bucket's group has capacity for this task, its next. If not, parks the bucket. */
  admitGroup({ bucket, task }: QueueEntry): boolean {
    const { name, kindScope } = bucket.group;
    if (name === null || kindScope === null) return true;
    const { pauses } = this.#state;
    const isPaused = pauses.size > 0 && (pauses.has(name) || pauses.has(kindScope));
    const isStopped = isPaused || this.#isFull(name, name) || this.#isFull(kindScope, name);
    const at = isStopped ? Infinity : this.#groupCapacityAt(name, kindScope, task);
    if (at <= this.#now) return true;
    this.#queues.park(bucket);
    if (at < (this.#wakeups.get(name)?.at ?? Infinity)) this.#wakeups.set({ key: name, at });
    return false;
  }

  /** Whether every window of the queue has capacity for this task, its next. */
  admitStart(queue: Queue, task: Task): boolean {
    if (this.#state.limits.size === 0) return true;
    let at = this.#now;
    for (const scope of scopesOfQueue(queue))
      at = Math.max(at, this.#reserve(scope, task, this.#fitsAt(scope, scope, costOf(task.spec))));
    if (at > this.#now) this.#queueCapacityAt = Math.min(this.#queueCapacityAt, at);
    return at <= this.#now;
  }

  /** Whether the limits of the queue leave capacity for a task of cost 1. Changes nothing. */
  isOpen(queue: Queue): boolean {
    if (this.#state.limits.size === 0) return true;
    const isFree = (scope: string): boolean =>
      this.#reservationOf(scope) === undefined && this.#fitsAt(scope, scope, 1) <= this.#now;
    return this.hasPlace(queue) && scopesOfQueue(queue).every(isFree);
  }

  /** Whether the limits leave capacity for this task, which is in no queue. Changes nothing. */
  admits(task: Scoped): boolean {
    return limitsOf(this.#state, task).every(({ name }) => {
      const counted = countedScopeOf(name, task);
      return !this.#isHeld(name, counted, costOf(task));
    });
  }

  /** Whether a limit holds this task. Changes nothing. */
  holds({ bucket, task }: QueueEntry): boolean {
    const { name, kindScope } = bucket.group;
    const cost = costOf(task.spec);
    const isHeld = (scope: string, counted: string): boolean => this.#isHeld(scope, counted, cost);
    if (scopesOfQueue(bucket.level.queue).some((scope) => isHeld(scope, scope))) return true;
    return name !== null && kindScope !== null && (isHeld(name, name) || isHeld(kindScope, name));
  }

  #isHeld(scope: string, counted: string, cost: number): boolean {
    return (
      this.#isFull(scope, counted) ||
      this.#fitsAt(scope, counted, cost) > this.#now ||
      this.#reservationOf(counted) !== undefined
    );
  }

  #isFull(scope: string, counted: string): boolean {
    const running = this.#state.limits.get(scope)?.running ?? null;
    return running !== null && (this.#running?.in(counted) ?? 0) >= running;
  }

  #fitsAt(scope: string, counted: string, cost: number): number {
    const limit = this.#state.limits.get(scope);
    return limit === undefined ? this.#now : capacityAtIn(limit, counted, this.#now, cost);
  }

  #groupCapacityAt(name: string, kindScope: string, task: Task): number {
    const cost = costOf(task.spec);
    return this.#reserve(
      name,
      task,
      Math.max(this.#fitsAt(name, name, cost), this.#fitsAt(kindScope, name, cost)),
    );
  }

  /** When to look at the task again, given that it fits at `fitsAt`. Reserves the scope if the task must wait for its cost. */
  #reserve(scope: string, task: Task, fitsAt: number): number {
    const other = this.#reservationOf(scope);
    const isReserved = other !== undefined && other.task.spec.priority >= task.spec.priority;
    const at = isReserved ? other.until : fitsAt;
    if (at <= this.#now || at === Infinity) return at;
    if (!isReserved && costOf(task.spec) > 1) this.#reservations.set(scope, { task, until: at });
    if (this.#refusals.get(scope)?.at !== at) this.#refusals.set({ key: scope, at });
    return at;
  }

  #reservationOf(scope: string): Reservation | undefined {
    if (this.#reservations.size === 0) return undefined;
    const reservation = this.#reservations.get(scope);
    if (reservation === undefined || reservation.until > this.#now) return reservation;
    this.#reservations.delete(scope);
    return undefined;
  }

  /** A paused task must not hold others back. */
  #releasePaused(paused: string): void {
    if (this.#reservations.size === 0) return;
    // Handlers may pause single groups often, and every other group may have a reservation.
    const isOneGroup = isGroupScope(paused) && !isKindScope(paused);
    for (const scope of isOneGroup ? [paused, ...this.#state.limits.keys()] : this.#reservations.keys()) {
      const task = this.#reservations.get(scope)?.task;
      if (task === undefined || !scopesOf(task.spec).includes(paused)) continue;
      this.#reservations.delete(scope);
      this.#queues.wake(scope);
    }
  }

  #limitChanged(scope: string): void {
    this.#countIfNeeded();
    this.#reservations.delete(scope);
    if (isKindScope(scope))
      for (const each of this.#reservations.keys())
        if (kindScopeOf(each) === scope) this.#reservations.delete(each);
    this.#wake(scope);
    const limit = this.#state.limits.get(scope);
    for (const task of this.overpriced.takeFitting()) this.#queues.add(task);
    if (limit === undefined || limit.rate === null) return;
    // Setting a task aside changes the queues, so they are read first.
    const exceeding = [...this.#queues.tasksIn(scope)].filter(({ spec }) => isExceededBy(limit, spec));
    for (const task of exceeding) this.checkCost(task);
  }

  #wake(scope: string): void {
    if (isKindScope(scope)) this.#queues.wakeKind(scope);
    else this.#queues.wake(scope);
  }

  #countIfNeeded(): void {
    const isNeeded = [...this.#state.limits.values()].some(({ running }) => running !== null);
    if (!isNeeded) this.#running = null;
    else this.#running ??= new RunningCounts(this.#state, (group) => this.#queues.wake(group));
  }
}
