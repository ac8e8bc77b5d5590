/** The retried tasks that have left their queues until their failure hooks have ended, so that the tasks behind them go on. */
import { memberOf, taskOf, type LedgerEvent } from '../../base/events.ts';
import type { TaskId } from '../../base/ids.ts';
import type { FleetState, Task } from '../../base/state.ts';
import { waitsForHook } from '../../failure-hooks/announced-hooks.ts';

export class HookWaits {
  readonly #state: FleetState;
  readonly #requeue: (task: Task) => void;
  readonly #waiting = new Set<TaskId>();

  constructor(state: FleetState, requeue: (task: Task) => void) {
    this.#state = state;
    this.#requeue = requeue;
  }

  /** Call for a task that `waitsForHook`, and take it out of its queue. */
  add({ spec }: Task): void {
    this.#waiting.add(spec.id);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.#waiting.size === 0) return;
    if (memberOf(event) !== null) for (const id of this.#waiting) this.#review(id);
    const changed = taskOf(event);
    if (changed === null) return;
    const id = this.#state.tasks.get(changed)?.spec.failure?.id ?? changed;
    if (this.#waiting.has(id)) this.#review(id);
  }

  #review(id: TaskId): void {
    const task = this.#state.tasks.get(id);
    if (task?.status === 'pending' && waitsForHook(this.#state, task.spec)) return;
    this.#waiting.delete(id);
    if (task?.status === 'pending') this.#requeue(task);
  }
}
