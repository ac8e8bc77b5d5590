/**
 * The pending tasks that accept other agents than the rest of their queue. Each lane has queues of its own, so that these tasks neither block
 * the rest nor are blocked by them, while priorities, groups and limits apply as usual.
 *
 * The lane of a retry that waits for a sound agent is its number of failures, so the least-tried are found without a scan.
 */
import { KeyedHeap } from '../../../../lib/heap.ts';
import type { TaskId } from '../../../base/ids.ts';
import type { FleetState, Task } from '../../../base/state.ts';
import { expiryOf } from '../../../tasks/expiry.ts';
import { MAIN_LANE } from '../../order/queues.ts';

/** Its tasks accept even an excluded agent, because their time is running out. */
export const CLEANUP_LANE = -1;
const WAIT_MS_MAX = 600_000;

interface Place {
  readonly key: TaskId;
  readonly lane: number;
  /** Ledger time at which the task returns to the main lane. */
  readonly until: number;
}

export class Lanes {
  readonly #places = new KeyedHeap<Place>((a, b) => a.until < b.until);
  /** How much longer each open task that has waited may wait. */
  readonly #leftMs = new Map<TaskId, number>();

  get size(): number {
    return this.#places.size + this.#leftMs.size;
  }

  /** The task whose wait ends first. */
  get next(): Place | undefined {
    return this.#places.peek();
  }

  of(id: TaskId): number {
    return this.#places.size === 0 ? MAIN_LANE : (this.#places.get(id)?.lane ?? MAIN_LANE);
  }

  /** For how long the task may wait from `now` on. */
  allowanceOf(state: FleetState, task: Task, now: number): number {
    if (task.durable?.cleanup !== undefined) return 0;
    const halfMs = ((expiryOf(state, task) ?? Infinity) - now) / 2;
    return Math.min(this.#leftMs.get(task.spec.id) ?? WAIT_MS_MAX, halfMs);
  }

  enter(id: TaskId, lane: number, until = Infinity): void {
    this.#places.set({ key: id, lane, until });
  }

  leave(id: TaskId, now: number): void {
    const place = this.#places.get(id);
    this.#places.remove(id);
    if (place !== undefined && place.lane !== CLEANUP_LANE) this.#leftMs.set(id, place.until - now);
  }

  forget(id: TaskId): void {
    this.#places.remove(id);
    this.#leftMs.delete(id);
  }
}
