/**
 * A cold task that wakes takes several times its memory until it has run. So that a million due timers cannot exhaust the memory of
 * every replica, those of one type are held back while the fleet is nearly full and many tasks of that type have woken already.
 */
import { firstEntry } from '../../lib/first-entry.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { TaskId } from '../base/ids.ts';
import { CompressedTask } from '../base/task-store.ts';
import { usedBytesOf, type LimitedState } from '../capacity/capacity.ts';
import { typeOf } from './task-table.ts';

/** Of `keptBytesMax`. */
const NEARLY_FULL_SHARE = 0.75;
/** One woken task of a type may wait for each this many bytes of `keptBytesMax`. */
const BYTES_PER_WOKEN = 20_000;

export class HeldTimers {
  readonly #fleet: LimitedState;
  /** The cold tasks that have woken and are pending, by type. No set is empty. */
  readonly #woken = new Map<string, Set<TaskId>>();
  /** By type, in the order in which they became due. No map is empty. */
  readonly #held = new Map<string, Map<TaskId, CompressedTask>>();

  constructor(fleet: LimitedState) {
    this.#fleet = fleet;
  }

  get canRelease(): boolean {
    return this.#held.size > 0 && [...this.#held.keys()].some((type) => this.#hasRoom(type));
  }

  /** Call when a task has changed. `hasWoken` if it may have become pending. */
  observe(id: TaskId, hasWoken: boolean): void {
    const task = hasWoken || this.#woken.size > 0 ? this.#fleet.state.tasks.head(id) : undefined;
    if (task === undefined || task instanceof CompressedTask) return;
    const { type } = task.spec;
    if (task.status === 'pending' && task.cold !== undefined && task.attempt > 0)
      getOrMake(this.#woken, type, () => new Set()).add(id);
    else removeFrom(this.#woken, type, id);
  }

  has(task: CompressedTask): boolean {
    return this.#held.get(typeOf(task))?.has(task.id) === true;
  }

  /** Call when the task is due. Returns whether it must wait for `release`. */
  hold(id: TaskId): boolean {
    const task = this.#woken.size > 0 ? this.#fleet.state.tasks.head(id) : undefined;
    if (!(task instanceof CompressedTask) || this.#hasRoom(typeOf(task))) return false;
    getOrMake(this.#held, typeOf(task), () => new Map()).set(id, task);
    return true;
  }

  /** A task that may wake now. It may have changed since it was held. */
  release(): TaskId | null {
    for (const [type, tasks] of this.#held) {
      const [id] = (this.#hasRoom(type) ? firstEntry(tasks) : undefined) ?? [];
      if (id === undefined) continue;
      removeFrom(this.#held, type, id);
      return id;
    }
    return null;
  }

  #hasRoom(type: string): boolean {
    const { state, settings } = this.#fleet;
    return (
      usedBytesOf(state) < NEARLY_FULL_SHARE * settings.keptBytesMax ||
      (this.#woken.get(type)?.size ?? 0) < settings.keptBytesMax / BYTES_PER_WOKEN
    );
  }
}

function removeFrom(
  byType: Map<string, Pick<Set<TaskId>, 'delete' | 'size'>>,
  type: string,
  id: TaskId,
): void {
  const ids = byType.get(type);
  if (ids?.delete(id) === true && ids.size === 0) byType.delete(type);
}
