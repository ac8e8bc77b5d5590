/**
 * In a full fleet, a cleanup and a task with a turn may go on. They cannot end without the tasks that they wait for, so those may go on
 * too. This remembers the owner of each: the cleanup or turn for which it works.
 */
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { withAwaitedTasks } from '../workflows/awaited-tasks.ts';
import { rootOf, type Reserve } from './reserve.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

export class AwaitedWork {
  readonly #state: FleetState;
  readonly #reserve: Pick<Reserve, 'allows'>;
  /** By the id of the awaited task. */
  readonly #owners = new Map<TaskId, TaskId>();
  readonly #toFollow = new Set<TaskId>();

  constructor(state: FleetState, reserve: Pick<Reserve, 'allows'>) {
    this.#state = state;
    this.#reserve = reserve;
  }

  /** The open task that waits, or has waited, for this one, directly or through others. */
  ownerOf({ spec }: Task): Task | undefined {
    const id = this.#owners.size === 0 ? undefined : this.#owners.get(spec.id);
    const owner = id === undefined ? undefined : peekInMemory(this.#state, id);
    return owner === undefined || isEnded(owner) ? undefined : owner;
  }

  isOfCleanup(task: Task): boolean {
    return (task.durable?.cleanup ?? this.ownerOf(task)?.durable?.cleanup) !== undefined;
  }

  /** The descendants of a turn's task do need turns, because there may be very many of them. */
  needsNoTurn(task: Task): boolean {
    if (this.isOfCleanup(task)) return true;
    const owner = this.ownerOf(task);
    if (owner === undefined || !this.#reserve.allows(owner)) return false;
    return rootOf(this.#state, task) !== rootOf(this.#state, owner);
  }

  /** Call when the task has begun to wait, or has got a turn. */
  changed(id: TaskId): void {
    this.#toFollow.add(id);
  }

  /** Follows the tasks that have changed, and yields those that get an owner, or another one. */
  *follow(): Iterable<Task> {
    for (const id of this.#toFollow) {
      this.#toFollow.delete(id);
      const task = peekInMemory(this.#state, id);
      const owner = task?.status === 'suspended' ? this.#ownerBelow(task)?.spec.id : undefined;
      if (task === undefined || owner === undefined) continue;
      for (const each of withAwaitedTasks(this.#state, task)) {
        if (each.spec.id === owner || this.#owners.get(each.spec.id) === owner) continue;
        this.#owners.set(each.spec.id, owner);
        yield each;
      }
    }
  }

  ended(id: TaskId): void {
    this.#owners.delete(id);
  }

  clear(): void {
    this.#owners.clear();
    this.#toFollow.clear();
  }

  /** The owner of what this task waits for. A cleanup goes before a turn. */
  #ownerBelow(task: Task): Task | undefined {
    const owner = this.ownerOf(task);
    if (owner?.durable?.cleanup !== undefined) return owner;
    return task.durable?.cleanup !== undefined || this.#reserve.allows(task) ? task : owner;
  }
}
