/**
 * The leader's index of the tasks that wait for capacity. When there is capacity, or a turn at the reserve, it calls the first of them: work
 * that has begun, runs before instances, the oldest first, children before their parents. A cleanup needs no turn, and nor does a task that
 * a cleanup or a turn waits for. That order also holds for the value stream, since space that is
 * spread over many workflows lets none of them end. But if the first value does not fit there, the smallest may overtake it, so that a large
 * value holds up no other. The index is rebuilt when a term starts.
 */
import { KeyedHeap } from '../../lib/heap.ts';
import { sumOf } from '../../lib/sum.ts';
import { SAVED_VALUE_BYTES_MAX } from '../base/workflow-bounds.ts';
import type { AddedTasks, DecisionContext, CapacityKeeper, Shortfall } from '../base/decision.ts';
import { memberOf, taskOf, type EventType, type LedgerEvent } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { currentAttempt, presentMember, type Attempt, type Task } from '../base/state.ts';
import {
  freeBytesOf,
  hasBegun,
  isReserveLow,
  openTasksOf,
  shortfallOf,
  type LimitedState,
} from './capacity.ts';
import { AwaitedWork } from './awaited-work.ts';
import { isDurableType } from './new-runs.ts';
import { hasChildTasks, isInstance, Reserve, rootOf } from './reserve.ts';
import { freesStream, isResultHeld, capacityWaitOf, waitsForStream } from './capacity-wait.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

/** Tasks that have been called and have not used their capacity yet. More would only be refused again. */
const CALLED_MAX = 16;
/** After this time a call no longer counts, and an agent that has not offered its results is asked again. */
const CALL_MS = 5_000;
/** Tasks that wait for the value stream take at most this many of the calls, so that they cannot keep the others from being called. */
const STREAM_CALLED_MAX = 8;
/** No event announces space in the value stream, so a stream that was found full is looked at again after this time. */
const STREAM_LOOK_MS = 1_000;

const endings: ReadonlySet<EventType> = new Set(['task.completed', 'task.failed', 'task.cancelled']);

interface Place {
  readonly key: TaskId;
  readonly task: Task;
  /** Compared in order. */
  readonly rank: readonly number[];
}

/** Asks the attempt's agent to offer the results that it holds. */
export type OfferRequest = Pick<Attempt, 'agent' | 'incarnation' | 'attempt'> & { readonly id: TaskId };

interface StreamCapacity {
  /** Whether the value stream has space for this many bytes. `isEnding`: they are results for which `freesStream` holds. */
  has(bytes: number, isEnding: boolean): boolean;
  /** Whether it will have once ended tasks have been evicted and the garbage is removed, although no open task ends. */
  willHave(bytes: number): boolean;
}

/** What the queue needs of placement. */
interface Scheduler {
  /** The tasks that are cleaning up. */
  cleanups(): Iterable<TaskId>;
  /** `isAwaited` now holds for this task. */
  requeue(id: TaskId): void;
}

export class CapacityQueue implements CapacityKeeper {
  readonly #fleet: LimitedState;
  readonly #reserve: Reserve;
  readonly #streamCapacity: StreamCapacity;
  readonly #scheduler: Scheduler;
  readonly #awaited: AwaitedWork;
  /** Nothing is observed without a shortage, so its start must catch up. */
  #isInShortage = false;
  /** The types whose tasks have waited for memory in this shortage. Only that tells a bare handler with steps from one without. */
  readonly #growingTypes = new Set<string>();
  /** Tasks that may not start others until some have ended. They wait in `tasks`, where they hold no new run back. */
  readonly #starters = new Set<TaskId>();
  readonly #queues = {
    bytes: new KeyedHeap<Place>(goesFirst),
    tasks: new KeyedHeap<Place>(goesFirst),
    stream: new KeyedHeap<Place>(goesFirst),
    /** The same tasks as `stream`, by the size of their values. */
    smallest: new KeyedHeap<Place>(goesFirst),
    ending: new KeyedHeap<Place>(goesFirst),
  };
  /** The tasks that wait for the value stream, with the size of their values. A new leader assumes 0 until their agents say it again. */
  readonly #uploads = new Map<TaskId, number>();
  #streamLookAt = 0;
  /** Until when each call counts, in the order of the calls. */
  readonly #called = new Map<TaskId, number>();
  /** What running attempts were refused for. */
  readonly #refused = new Map<TaskId, Shortfall>();
  readonly #waiting = new Set<TaskId>();
  #nextAt = Infinity;

  constructor(fleet: LimitedState, streamCapacity: StreamCapacity, scheduler: Scheduler) {
    this.#fleet = fleet;
    this.#streamCapacity = streamCapacity;
    this.#scheduler = scheduler;
    this.#reserve = new Reserve(fleet);
    this.#awaited = new AwaitedWork(fleet.state, this.#reserve);
    for (const task of fleet.state.tasks.uncompressed()) {
      if (waitsForStream(task) && this.#offerRequestOf(task) !== null) this.#uploads.set(task.spec.id, 0);
      this.#enqueue(task);
    }
  }

  /** Number of tasks that wait for capacity in memory. */
  get size(): number {
    return this.#waiting.size - this.#uploads.size;
  }

  /** Number of tasks that wait for space in the value stream. */
  get streamSize(): number {
    return this.#uploads.size;
  }

  get hasQueueForBytes(): boolean {
    return this.#queues.bytes.peek() !== undefined;
  }

  /** Whether the tasks of this type that have not begun must stay pending (`new-runs.ts`), unless `isAwaited` holds for them. */
  holdsBack(type: string): boolean {
    return this.hasQueueForBytes && (this.#growingTypes.has(type) || isDurableType(this.#fleet.state, type));
  }

  /** Whether a cleanup, or a task that has had a turn, waits for this task. */
  isAwaited(task: Task): boolean {
    return this.#awaited.ownerOf(task) !== undefined;
  }

  /** Whether there is no shortage, so that nothing is tracked. */
  get isIdle(): boolean {
    return this.#waiting.size + this.#called.size + this.#refused.size === 0 && this.#reserve.isUnused;
  }

  /** The ledger time at which `call` has more to do even if nothing happens, or `other` if that is earlier. */
  nextAt(other: number | null): number | null {
    return !this.isIdle && this.#nextAt < (other ?? Infinity) ? this.#nextAt : other;
  }

  refusedFor(id: TaskId): Shortfall | undefined {
    return this.#refused.get(id);
  }

  admits(task: Task, lack: Shortfall, adds: AddedTasks, at: number): boolean {
    const { id } = task.spec;
    const reserve = this.#reserve;
    if (this.#awaited.isOfCleanup(task)) return true;
    // The rest of the reserve is for the children that it has.
    if (adds !== 'none' && isReserveLow(this.#fleet) && hasChildTasks(task)) return false;
    if (adds === 'others' && !reserve.allowsStarts) {
      this.#setAsideStarter(task);
      return false;
    }
    if (reserve.allows(task) || this.#awaited.needsNoTurn(task)) return true;
    const isNext =
      (this.#first() === undefined || reserve.isInherited(task)) && reserve.nextTurnAt(task) <= at;
    if (isNext) this.#giveTurn(task, at);
    else if (task.status !== 'scheduled') this.#refused.set(id, lack);
    else if (lack === 'bytes' && this.#called.delete(id)) this.#awaitMemory(task);
    return isNext;
  }

  awaitStream(task: Task, bytes: number, at: number): void {
    const { id } = task.spec;
    if (capacityWaitOf(task) !== 'held') return;
    if (this.#called.delete(id)) this.#streamLookAt = at + STREAM_LOOK_MS;
    this.#dequeue(id);
    this.#uploads.set(id, bytes);
    this.#enqueue(task);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.isIdle) {
      if (this.#isInShortage) this.#endShortage();
      if (event.type !== 'task.attemptFailed') return;
    }
    if (this.#uploads.size > 0 && memberOf(event) !== null && taskOf(event) === null)
      this.#releaseLostUploads();
    const id = taskOf(event);
    const task = id === null ? undefined : this.#fleet.state.tasks.get(id);
    if (id === null || task === undefined) return;
    if (event.type === 'task.submitted') this.#reserve.submitted(task);
    else if (event.type === 'task.suspended') this.#awaited.changed(id);
    else if (event.type === 'task.cleanupStarted') this.#rankAgain(task);
    else if (endings.has(event.type)) {
      this.#reserve.ended(task);
      this.#awaited.ended(id);
    }
    const isRunning = task.status === 'assigned' || task.status === 'running';
    if (!isRunning || event.type === 'task.saved') this.#refused.delete(id);
    if (event.type === 'task.attemptFailed') {
      this.#called.delete(id);
      this.#enqueue(task);
    } else if (capacityWaitOf(task) === null) {
      this.#dequeue(id);
      if (!isRunning || event.type === 'task.saved') {
        this.#called.delete(id);
        this.#starters.delete(id);
      }
    }
  }

  /** Lets the tasks continue for which there is capacity. Returns those whose agents must first be asked for their results. */
  call(context: DecisionContext): OfferRequest[] {
    const requests: OfferRequest[] = [];
    const { at } = context;
    this.#expireCalls(at);
    this.#followAwaited();
    const next = (): Task | undefined => this.#next(at) ?? this.#nextForStream(at);
    for (let task = next(); task !== undefined; task = next()) {
      const { id } = task.spec;
      const request = this.#offerRequestOf(task);
      for (const queue of Object.values(this.#queues)) queue.remove(id);
      if (request === null) context.emit({ type: 'task.due', id });
      else requests.push(request);
      this.#called.set(id, at + CALL_MS);
    }
    const [firstCall = Infinity] = this.#called.values();
    const first = this.#first();
    const turnAt = first === undefined ? Infinity : this.#reserve.nextTurnAt(first);
    // A turn that is due and was not given is not needed: the first task waits only for the earlier calls.
    const lookAt = this.#uploads.size > 0 && this.#streamLookAt > at ? this.#streamLookAt : Infinity;
    this.#nextAt = Math.min(firstCall, turnAt > at ? turnAt : Infinity, lookAt);
    return requests;
  }

  #giveTurn(task: Task, at: number): void {
    this.#reserve.give(task, at);
    this.#awaited.changed(task.spec.id);
  }

  #setAsideStarter(task: Task): void {
    const { id } = task.spec;
    this.#reserve.takeBack(this.#awaited.ownerOf(task) ?? task);
    this.#reserve.takeBack(task);
    this.#starters.add(id);
    if (task.status !== 'scheduled') this.#refused.set(id, 'bytes');
    else if (this.#called.delete(id)) this.#awaitMemory(task);
  }

  #followAwaited(): void {
    if (!this.#isInShortage) for (const id of this.#scheduler.cleanups()) this.#awaited.changed(id);
    this.#isInShortage = true;
    for (const task of this.#awaited.follow()) {
      this.#scheduler.requeue(task.spec.id);
      this.#rankAgain(task);
    }
  }

  #rankAgain(task: Task): void {
    const { id } = task.spec;
    if (this.#waiting.has(id) && !this.#called.has(id) && !this.#uploads.has(id)) this.#awaitMemory(task);
  }

  /** The task whose value the stream can take now, beside those of the tasks that have been called. */
  #nextForStream(at: number): Task | undefined {
    const { ending, stream, smallest } = this.#queues;
    if (ending.size + stream.size === 0 || at < this.#streamLookAt) return undefined;
    const called = [...this.#called.keys()].filter((id) => this.#uploads.has(id));
    if (called.length >= STREAM_CALLED_MAX) return undefined;
    for (const queue of [ending, stream, smallest]) {
      const first = queue.peek();
      if (first === undefined) continue;
      const bytes = sumOf([first.key, ...called], (id) => this.#uploads.get(id) ?? 0);
      if (!this.#streamCapacity.has(bytes, queue === ending)) continue;
      if (queue !== smallest || this.#mayOvertake(first.task)) return first.task;
    }
    this.#streamLookAt = at + STREAM_LOOK_MS;
    return undefined;
  }

  /**
   * A result that ends a task without a parent can be evicted later. Any other value keeps its space until its workflow ends, so it must
   * leave that capacity to an older workflow which is only waiting for compaction.
   */
  #mayOvertake(task: Task): boolean {
    const oldest = this.#queues.stream.peek();
    if (oldest === undefined || (isResultHeld(task) && task.spec.parent === undefined)) return true;
    return !this.#streamCapacity.willHave(this.#uploads.get(oldest.key) ?? 0);
  }

  /** A value that has gone with its agent needs no capacity, and its task must run again. */
  #releaseLostUploads(): void {
    for (const id of this.#uploads.keys()) {
      const task = taskInMemory(this.#fleet.state, id);
      if (task !== undefined && this.#offerRequestOf(task) === null) this.#awaitMemory(task);
    }
  }

  #awaitMemory(task: Task): void {
    this.#dequeue(task.spec.id);
    this.#enqueue(task);
  }

  /** The task to call now, which gets a turn if it needs one. */
  #next(at: number): Task | undefined {
    const first = this.#first();
    if (first === undefined) {
      if (!this.#reserve.isUnused && this.#isShortageOver()) this.#reserve.clear();
      return undefined;
    }
    let isBlocked = false;
    for (const lack of ['tasks', 'bytes'] as const) {
      const task = this.#firstIn(lack)?.task;
      if (task === undefined) continue;
      if (this.#reserve.allows(task)) return task;
      if (this.#awaited.needsNoTurn(task)) return this.#called.size < CALLED_MAX ? task : undefined;
      const fitting = Math.min(CALLED_MAX, freeBytesOf(this.#fleet) / SAVED_VALUE_BYTES_MAX);
      if (shortfallOf(this.#fleet, lack === 'tasks') !== null) isBlocked ||= task === first;
      else if (this.#called.size < fitting) return task;
    }
    if (!isBlocked || this.#reserve.nextTurnAt(first) > at) return undefined;
    this.#giveTurn(first, at);
    return first;
  }

  #first(): Task | undefined {
    const [a, b] = [this.#firstIn('bytes'), this.#firstIn('tasks')];
    return (a === undefined || (b !== undefined && goesFirst(b, a)) ? b : a)?.task;
  }

  #firstIn(lack: Shortfall): Place | undefined {
    const first = this.#queues[lack].peek();
    return lack === 'bytes' || this.#reserve.allowsStarts ? first : undefined;
  }

  #endShortage(): void {
    this.#isInShortage = false;
    this.#awaited.clear();
    this.#growingTypes.clear();
  }

  #isShortageOver(): boolean {
    const { state, settings } = this.#fleet;
    return freeBytesOf(this.#fleet) > 0 && openTasksOf(state) < settings.tasksMax;
  }

  #expireCalls(at: number): void {
    for (const [id, until] of this.#called) {
      if (until > at) return;
      this.#called.delete(id);
      const task = taskInMemory(this.#fleet.state, id);
      if (task !== undefined) this.#enqueue(task);
    }
  }

  /** Null if nothing is held, or the process that held it has gone. */
  #offerRequestOf(task: Task): OfferRequest | null {
    const last = currentAttempt(task);
    if (last === undefined || capacityWaitOf(task) !== 'held') return null;
    const { agent, incarnation, attempt } = last;
    const member = presentMember(this.#fleet.state, { id: agent, incarnation });
    return member === undefined ? null : { id: task.spec.id, attempt, agent, incarnation };
  }

  #enqueue(task: Task): void {
    const wait = capacityWaitOf(task);
    if (wait === null) return;
    const { id, type, parent } = task.spec;
    const { ordinal } = rootOf(this.#fleet.state, task);
    const urgency = this.#awaited.needsNoTurn(task) ? 0 : !hasBegun(task) ? 3 : isInstance(task) ? 2 : 1;
    const rank = [urgency, ordinal, -(parent?.level ?? 0), task.ordinal];
    const bytes = this.#uploads.get(id);
    if (bytes === undefined) {
      const startsTasks = (wait === 'tasks' || this.#starters.has(id)) && !this.#awaited.isOfCleanup(task);
      this.#queues[startsTasks ? 'tasks' : 'bytes'].set({ key: id, task, rank });
      if (!startsTasks) this.#growingTypes.add(type);
    } else if (freesStream(task)) this.#queues.ending.set({ key: id, task, rank: [bytes, ...rank] });
    else {
      this.#queues.stream.set({ key: id, task, rank });
      this.#queues.smallest.set({ key: id, task, rank: [bytes, ...rank] });
    }
    this.#waiting.add(id);
  }

  #dequeue(id: TaskId): void {
    if (!this.#waiting.delete(id)) return;
    for (const queue of Object.values(this.#queues)) queue.remove(id);
    this.#uploads.delete(id);
  }
}

function goesFirst(a: Place, b: Place): boolean {
  const i = a.rank.findIndex((each, index) => each !== b.rank[index]);
  return (a.rank[i] ?? 0) < (b.rank[i] ?? 0);
}
