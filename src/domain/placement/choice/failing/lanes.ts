/**
 * The pending tasks that accept other agents than the rest of their queue. Each lane has queues of its own, so that these tasks neither block
 * the rest nor are blocked by them, while priorities, groups and limits apply as usual.
 *
 * The lane of a retry that waits for a sound agent is its number of failures, so the least-tried are found without a scan. A last retry
 * that waits shares its queue only with those that the same agents have failed (`last-retry.ts`).
 */
import { KeyedHeap } from '../../../../lib/heap.ts';
import type { TaskId } from '../../../base/ids.ts';
import type { FleetState, Task } from '../../../base/state.ts';
import { expiryOf } from '../../../tasks/expiry.ts';
import type { InLane } from '../../order/queues.ts';

/** Its tasks accept even an excluded agent, because their time is running out. */
export const CLEANUP_LANE = -1;
export const WAIT_MS_MAX = 600_000;

export interface LanePlace extends InLane {
  readonly key: TaskId;
  /** Ledger time at which the task returns to the main lane. */
  readonly until: number;
}

export class Lanes {
  readonly #places = new KeyedHeap<LanePlace>((a, b) => a.until < b.until);
  /** How much longer each open task that has waited may wait. */
  readonly #leftMs = new Map<TaskId, number>();

  get size(): number {
    return this.#places.size + this.#leftMs.size;
  }

  /** The task whose wait ends first. */
  get next(): LanePlace | undefined {
    return this.#places.peek();
  }

  /** Undefined for a task that is not set apart. */
  of(id: TaskId): LanePlace | undefined {
    return this.#places.size === 0 ? undefined : this.#places.get(id);
  }

  /** For how long the task may wait from `now` on. */
  allowanceOf(state: FleetState, task: Task, now: number): number {
    if (task.durable?.cleanup !== undefined) return 0;
    const halfMs = ((expiryOf(state, task) ?? Infinity) - now) / 2;
    return Math.min(this.#leftMs.get(task.spec.id) ?? WAIT_MS_MAX, halfMs);
  }

  enter(place: LanePlace): void {
    this.#places.set(place);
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
