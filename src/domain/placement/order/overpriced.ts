/**
 * The pending tasks that cost more than a limit ever allows. They are in no queue, so they hold back no other task. Each fails at the end of
 * its grace period (`limits/lowerings.ts`), unless the limit is corrected before then.
 */
import { KeyedHeap } from '../../../lib/heap.ts';
import type { TaskId } from '../../base/ids.ts';
import type { FleetState, Task } from '../../base/state.ts';
import { exceededLimitOf, isExceededBy, limitsOf } from '../../limits/limits.ts';
import { graceEndOf } from '../../limits/lowerings.ts';
import { nextDeadlineOf } from '../../tasks/expiry.ts';

interface Failure {
  readonly key: TaskId;
  readonly task: Task;
  /** Ledger time. */
  readonly at: number;
}

export class OverpricedTasks {
  readonly #state: FleetState;
  readonly #all = new Set<Task>();
  /** Their times are computed in the next pass, when a parent that has just submitted one has also begun its wait. */
  readonly #untimed = new Set<Task>();
  readonly #failures = new KeyedHeap<Failure>((a, b) => a.at < b.at);

  constructor(state: FleetState) {
    this.#state = state;
  }

  /** Ledger time at which the next one fails, or infinity. Valid after `takeDue`. */
  get nextAt(): number {
    return this.#failures.peek()?.at ?? Infinity;
  }

  add(task: Task): void {
    this.#all.add(task);
    this.#untimed.add(task);
  }

  delete(task: Task): void {
    if (!this.#all.delete(task)) return;
    this.#untimed.delete(task);
    this.#failures.remove(task.spec.id);
  }

  /** Call when a limit has changed. Removes and returns the tasks that now fit every limit, oldest first. */
  takeFitting(): Task[] {
    const fitting: Task[] = [];
    for (const task of this.#all) {
      if (exceededLimitOf(this.#state, task.spec) === undefined) fitting.push(task);
      else this.#untimed.add(task);
    }
    for (const task of fitting) this.delete(task);
    return fitting.sort((a, b) => a.ordinal - b.ordinal);
  }

  /** Removes and returns a task that must fail at this ledger time. */
  takeDue(now: number): Task | undefined {
    if (this.#all.size === 0) return undefined;
    for (const task of this.#untimed)
      this.#failures.set({ key: task.spec.id, task, at: this.#failureTime(task, now) });
    this.#untimed.clear();
    const next = this.#failures.peek();
    if (next === undefined || next.at > now) return undefined;
    this.delete(next.task);
    return next.task;
  }

  /** A task waits for at most half of the time to its deadline, so that whoever handles the failure still has the other half. */
  #failureTime(task: Task, now: number): number {
    const state = this.#state;
    const exceeded = limitsOf(state, task.spec).filter((limit) => isExceededBy(limit, task.spec));
    const halfway = Math.floor((now + nextDeadlineOf(state, task, now)) / 2);
    return Math.min(halfway, ...exceeded.map((limit) => graceEndOf(state, limit, task)));
  }
}
