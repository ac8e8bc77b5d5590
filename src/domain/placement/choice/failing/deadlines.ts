/**
 * The deadlines of pending tasks whose type has a failing agent. That agent may have recovered, and a task must not miss its deadline because
 * nobody has looked. So a task asks for a probe each time that half of its remaining time has passed.
 */
import { KeyedHeap } from '../../../../lib/heap.ts';
import type { TaskId } from '../../../base/ids.ts';
import type { FleetState, Task } from '../../../base/state.ts';
import { nextDeadlineOf } from '../../../tasks/expiry.ts';

/** The halving ends with this much time left. */
const LEFT_MS_MIN = 1_000;

/** The times are ledger times. */
interface Watched {
  readonly key: TaskId;
  readonly type: string;
  readonly deadline: number;
  readonly asksAt: number;
}

export class Deadlines {
  readonly #watched = new KeyedHeap<Watched>((a, b) => a.asksAt < b.asksAt);

  get size(): number {
    return this.#watched.size;
  }

  get nextAt(): number {
    return this.#watched.peek()?.asksAt ?? Infinity;
  }

  watch(state: FleetState, task: Task, now: number): void {
    const { id: key, type, options } = task.spec;
    if (options?.agent !== undefined) return;
    this.#halve({ key, type, deadline: nextDeadlineOf(state, task, now) }, now);
  }

  /** Returns the type of one task that asks for a probe now, if any does. */
  takeDue(now: number): string | undefined {
    const next = this.#watched.peek();
    if (next === undefined || next.asksAt > now) return undefined;
    this.#halve(next, now);
    return next.type;
  }

  forget(id: TaskId): void {
    this.#watched.remove(id);
  }

  #halve({ key, type, deadline }: Omit<Watched, 'asksAt'>, now: number): void {
    if (deadline === Infinity || deadline - now < LEFT_MS_MIN) this.forget(key);
    else this.#watched.set({ key, type, deadline, asksAt: Math.floor((now + deadline) / 2) });
  }
}
