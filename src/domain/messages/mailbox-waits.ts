/**
 * The tasks whose latest report found no capacity in a mailbox. The leader keeps them to see cycles of such waits, and to let a task try again
 * as soon as there is capacity. This is soft state: each task also tries again after a delay, so a new leader learns of every wait.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { DecisionContext, MailboxWait, MailboxWaitKeeper } from '../base/decision.ts';
import type { LedgerEvent } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { RETRY_LATER, capacityWaitOf } from '../capacity/capacity-wait.ts';
import { backlogKeyOf } from '../tasks/backlogs.ts';

export class MailboxWaits implements MailboxWaitKeeper {
  readonly #state: FleetState;
  readonly #bySender = new Map<TaskId, MailboxWait>();
  /** By the key of their recipient's backlog, oldest first. */
  readonly #lines = new Map<string, Map<TaskId, MailboxWait>>();
  /** How many tasks of each line may be called. Each message that is read allows one, so that a slow reader does not wake them all. */
  readonly #turns = new Map<string, number>();

  constructor(state: FleetState) {
    this.#state = state;
  }

  get(id: TaskId): MailboxWait | undefined {
    return this.#bySender.get(id);
  }

  set(id: TaskId, wait: MailboxWait): void {
    if (this.#bySender.get(id)?.line !== wait.line) this.delete(id);
    this.#bySender.set(id, wait);
    getOrMake(this.#lines, wait.line, () => new Map()).set(id, wait);
  }

  delete(id: TaskId): void {
    const key = this.#bySender.get(id)?.line;
    if (key === undefined) return;
    this.#bySender.delete(id);
    const line = this.#lines.get(key);
    line?.delete(id);
    if (line?.size === 0) for (const table of [this.#lines, this.#turns]) table.delete(key);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.#bySender.size === 0) return;
    const { type } = event;
    if (
      type === 'task.completed' ||
      type === 'task.failed' ||
      type === 'task.cancelled' ||
      type === 'task.suspended'
    )
      this.delete(event.id);
    if (type !== 'task.saved' || event.read === undefined) return;
    const key = backlogKeyOf(this.#state, event);
    const waiting = this.#lines.get(key)?.size;
    if (waiting !== undefined)
      this.#turns.set(key, Math.min(waiting, (this.#turns.get(key) ?? 0) + event.read.length));
  }

  /** Ends the delay of the tasks that have capacity now. `capacity` returns how many more events fit into the open entry. */
  call(context: DecisionContext, capacity: () => number): void {
    for (const [key, allowed] of this.#turns) {
      let turns = allowed;
      for (const [id, wait] of this.#lines.get(key) ?? []) {
        if (!isDeferredBy(wait, this.#state.tasks.get(id))) continue;
        if (turns === 0 || capacity() <= 0 || !wait.hasCapacity()) break;
        context.emit({ type: 'task.due', id });
        turns -= 1;
      }
      if (turns === 0) this.#turns.delete(key);
      else this.#turns.set(key, turns);
    }
  }
}

/** Whether the attempt that was refused has given up its slot, and the task waits for nothing but its delay. */
function isDeferredBy({ attempt }: MailboxWait, task: Task | undefined): boolean {
  if (task?.status !== 'scheduled' || task.attempt !== attempt) return false;
  return currentAttempt(task)?.error?.code === RETRY_LATER && capacityWaitOf(task) === null;
}
