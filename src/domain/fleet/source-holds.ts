/**
 * The due timers that wait for a source: see `sources/delivered-until.ts`. A timer is either here or in the heap of `Timers`. This is soft
 * state, since a new leader finds the same timers due.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import { KeyedHeap } from '../../lib/heap.ts';
import type { LedgerEvent } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { nextIn } from '../messages/routes.ts';
import {
  blocksSources,
  deliveriesToTask,
  deliveriesToType,
  firstRoutedAfter,
  hasRacingTimer,
  type SourceDelivery,
} from '../sources/delivered-until.ts';
import { taskAt } from '../tasks/recipients.ts';
import { holdsOwnReminders } from '../tasks/reminders.ts';
import { latestOf } from '../workflows/chains.ts';
import type { Timer } from './timer-kinds.ts';

interface Due {
  readonly key: string;
  readonly timer: Timer;
}

interface Held extends Due {
  readonly task: TaskId;
  readonly type: string;
}

/** The timers of one type that wait for one source. */
export interface SourceHold {
  readonly source: string;
  readonly type: string;
  /** The task of the timer that fell due first, and that time. */
  readonly task: TaskId;
  readonly dueAt: number;
  readonly count: number;
}

export class SourceHolds {
  readonly #state: FleetState;
  readonly #lacksRoom: (source: string) => boolean;
  readonly #byKey = new Map<string, Held>();
  /** Those that wait for the sources of their type. */
  readonly #byType = new Map<string, KeyedHeap<Held>>();
  /** Those that wait only for passed or delayed messages of their own task. They are few. */
  readonly #others = new Set<Held>();
  /** The tasks that have got a delayed message, and so may be what blocks a source now. */
  readonly #filled = new Set<TaskId>();
  /** By task: the time of its timer, which has fired because the task blocks a source. Its next attempt must not hold that timer. */
  readonly #excused = new Map<TaskId, number>();
  #hasNews = false;

  constructor(state: FleetState, lacksRoom: (source: string) => boolean) {
    this.#state = state;
    this.#lacksRoom = lacksRoom;
  }

  /** Whether `release` has more to do. */
  get canRelease(): boolean {
    return this.#hasNews;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    if (
      type === 'task.suspended' ||
      type === 'task.completed' ||
      type === 'task.failed' ||
      type === 'task.cancelled'
    )
      if (this.#excused.size > 0) this.#excused.delete(event.id);
    if (this.#byKey.size === 0) return;
    if (type.startsWith('source.') || type === 'message.released') this.review();
    const id = type === 'task.messageDelayed' ? taskAt(this.#state, { to: event.to })?.spec.id : undefined;
    if (id === undefined) return;
    this.#filled.add(id);
    this.review();
  }

  /** Call when a source may no longer hold timers. */
  review(): void {
    this.#hasNews = this.#byKey.size > 0;
  }

  /** Call when the timer is due. Returns whether it must wait for `release`. */
  hold({ key, timer }: Due): boolean {
    const task = this.#state.sources.size === 0 ? undefined : this.#racingTaskOf(timer);
    if (task === undefined || this.#earliestOf(deliveriesToTask(this.#state, task)) >= timer.at) return false;
    const { id, type } = task.spec;
    if (task.status === 'suspended' && !this.#state.waking.has(id) && blocksSources(this.#state, task)) {
      this.#excused.set(id, Math.max(timer.at, this.#excused.get(id) ?? 0));
      return false;
    }
    const held = { key, timer, task: id, type };
    this.#byKey.set(key, held);
    if (this.#earliestOf(deliveriesToType(this.#state, type)) >= timer.at) this.#others.add(held);
    else
      getOrMake(this.#byType, type, () => new KeyedHeap<Held>((a, b) => a.timer.at < b.timer.at)).set(held);
    return true;
  }

  /** The time of the earliest timer that waits for the sources of this type. Every later one of the type would wait too. */
  heldFrom(type: string): number {
    return this.#byType.get(type)?.peek()?.timer.at ?? Infinity;
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  forget(key: string): void {
    const held = this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
    if (held === undefined) return;
    this.#byKey.delete(key);
    if (this.#others.delete(held)) return;
    const heap = this.#byType.get(held.type);
    heap?.remove(key);
    if (heap?.size === 0) this.#byType.delete(held.type);
  }

  /** Removes and returns the timers that may be free. Each must pass `hold` again. */
  release(): readonly Due[] {
    const released = [...this.#others];
    for (const id of this.#filled) {
      const held = this.#byKey.get(id);
      if (held !== undefined) released.push(held);
    }
    for (const { key } of released) this.forget(key);
    for (const [type, heap] of this.#byType) {
      const until = this.#earliestOf(deliveriesToType(this.#state, type));
      for (let next = heap.peek(); next !== undefined && next.timer.at <= until; next = heap.peek()) {
        released.push(next);
        this.forget(next.key);
      }
    }
    this.#filled.clear();
    this.#hasNews = false;
    return released;
  }

  /** Its cost grows with types and sources, and with the few timers that wait for their own task's messages. */
  list(): SourceHold[] {
    const holds: SourceHold[] = [];
    const add = (
      { type, task, timer: { at: dueAt } }: Held,
      deliveries: readonly SourceDelivery[],
      count: number,
    ): void => {
      const source = deliveries.filter((each) => each.until < dueAt && this.#counts(each));
      for (const name of new Set(source.map((each) => each.source)))
        holds.push({ source: name, type, task, dueAt, count });
    };
    for (const [type, heap] of this.#byType)
      add(heap.peek() as Held, deliveriesToType(this.#state, type), heap.size);
    for (const held of this.#others) {
      const task = this.#state.tasks.peek(held.task);
      if (task !== undefined) add(held, deliveriesToTask(this.#state, task), 1);
    }
    return holds;
  }

  /**
   * The ledger time up to which the timers of an attempt may fire, if it has the messages up to the number `shown`. Undefined if they wait
   * for no source. `heldAt`: the running attempt has a timer of that time, which it cannot fire yet.
   */
  limitFor(task: Task, shown: number, heldAt = 0): number | undefined {
    if (this.#state.sources.size === 0 || task.kind === 'actor') return undefined;
    const deliveries = deliveriesToTask(this.#state, task);
    if (deliveries.length === 0) return undefined;
    const excused = heldAt > 0 && blocksSources(this.#state, task) ? heldAt : this.#excused.get(task.spec.id);
    const until = Math.min(
      Math.max(this.#earliestOf(deliveries), excused ?? 0),
      firstRoutedAfter(task, shown),
    );
    return until === Infinity ? undefined : until;
  }

  #earliestOf(deliveries: readonly SourceDelivery[]): number {
    return Math.min(...deliveries.filter((each) => this.#counts(each)).map(({ until }) => until));
  }

  #counts({ source, isDelayed }: SourceDelivery): boolean {
    return isDelayed === true || !this.#lacksRoom(source);
  }

  /** The task of a timer that a message could make needless. */
  #racingTaskOf(timer: Timer): Task | undefined {
    const { tasks, waking } = this.#state;
    if (timer.kind === 'task.due') {
      const task = waking.has(timer.id) ? undefined : tasks.peek(timer.id);
      return task !== undefined && hasRacingTimer(task) ? task : undefined;
    }
    const reminder =
      timer.kind === 'feature' && timer.source === 'reminder' ? nextIn(this.#state, timer.id) : undefined;
    const task = reminder && latestOf(this.#state, reminder.id);
    return task?.durable?.cleanup === undefined && task && !holdsOwnReminders(this.#state, task)
      ? task
      : undefined;
  }
}
