/**
 * The pending tasks that cost more than a limit ever allows. They are in no queue, so they hold back no other task. Each fails at the end of
 * its grace period (`limits/lowerings.ts`), unless the limit is corrected before then.
 */
import { getOrMake } from '../../../lib/get-or-make.ts';
import { KeyedHeap } from '../../../lib/heap.ts';
import { ancestorsOf } from '../../base/ancestors.ts';
import type { TaskId } from '../../base/ids.ts';
import type { FleetState, Task } from '../../base/state.ts';
import { exceededLimitOf, isExceededBy, limitsOf } from '../../limits/limits.ts';
import { loweringFor } from '../../limits/lowerings.ts';
import { nextDeadlineOf } from '../../tasks/expiry.ts';

interface Failure {
  readonly key: TaskId;
  readonly task: Task;
  /** Ledger time. */
  readonly at: number;
}

export class OverpricedTasks {
  readonly #state: FleetState;
  /** Each with its ancestors. */
  readonly #all = new Map<Task, readonly TaskId[]>();
  /** The same tasks, by each of their ancestors. */
  readonly #descendants = new Map<TaskId, Set<Task>>();
  /** Those whose time of failure must be computed in the next pass. */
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
    const ancestors = ancestorsOf(this.#state, task).map(({ spec }) => spec.id);
    this.#all.set(task, ancestors);
    for (const id of ancestors) getOrMake(this.#descendants, id, () => new Set()).add(task);
    this.#untimed.add(task);
  }

  delete(task: Task): void {
    const ancestors = this.#all.get(task);
    if (ancestors === undefined) return;
    this.#all.delete(task);
    for (const id of ancestors) {
      const descendants = this.#descendants.get(id);
      descendants?.delete(task);
      if (descendants?.size === 0) this.#descendants.delete(id);
    }
    this.#untimed.delete(task);
    this.#failures.remove(task.spec.id);
  }

  /** Call when a limit has changed. Removes and returns the tasks that now fit every limit, oldest first. */
  takeFitting(): Task[] {
    const fitting: Task[] = [];
    for (const task of this.#all.keys()) {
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
      this.#failures.set({ key: task.spec.id, task, at: costFailureTime(this.#state, task) });
    this.#untimed.clear();
    const next = this.#failures.peek();
    if (next === undefined || next.at > now) return undefined;
    this.delete(next.task);
    return next.task;
  }

  /** Call when a task has suspended. Its timer may be a new deadline for its descendants. */
  suspended(id: TaskId): void {
    for (const task of this.#descendants.get(id) ?? []) this.#untimed.add(task);
  }
}

/**
 * Ledger time at which a task fails if it still costs too much. It waits for at most half of the time to its deadline, so that whoever
 * handles the failure still has the other half. This depends only on the state, so a new leader and `explain` find the same time.
 */
export function costFailureTime(state: FleetState, task: Task): number {
  let at = Infinity;
  for (const limit of limitsOf(state, task.spec)) {
    if (!isExceededBy(limit, task.spec)) continue;
    const lowering = loweringFor(state, limit, task);
    if (lowering === undefined) return -Infinity;
    const since = Math.max(lowering.at, task.submittedAt);
    const halfway = Math.floor((since + nextDeadlineOf(state, task, since)) / 2);
    at = Math.min(at, halfway, lowering.graceEndsAt);
  }
  return at;
}
