/**
 * Running attempts that wait for a message. Fetching its later messages puts an attempt here, and it leaves with one notice, after which
 * it fetches again. This is soft state: agents fetch again when they hear from a new leader.
 */
import type { TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../../../domain/base/state.ts';

export class MailWatch {
  readonly #state: FleetState;
  /** By task: the attempt that has fetched, and the number of the task's latest message at that time. */
  readonly #watched = new Map<TaskId, { readonly attempt: number; readonly numbered: number }>();

  constructor(state: FleetState) {
    this.#state = state;
  }

  add({ spec, attempt, durable }: Task): void {
    this.#watched.set(spec.id, { attempt, numbered: durable?.numbered ?? 0 });
  }

  /**
   * Removes and returns the tasks that have had a message since. It looks at all of them, of which there are no more than slots, because
   * the end of a child or a vote becomes a message without an event of the task that gets it.
   */
  takeMailed(): Task[] {
    const mailed: Task[] = [];
    for (const [id, { attempt, numbered }] of this.#watched) {
      const task = this.#state.tasks.peek(id);
      const isRunning = task?.attempt === attempt && currentAttempt(task)?.end === null;
      if (isRunning && (task.durable?.numbered ?? 0) === numbered) continue;
      this.#watched.delete(id);
      if (isRunning) mailed.push(task);
    }
    return mailed;
  }
}
