/**
 * Keeps the order of the messages and timers that fell due while no agent ran the task.
 *
 * Suppose that a loop takes bids until a deadline, and records each in a step. After an outage, three bids and the deadline are all due.
 * The deadline must not end during the step for the first bid, because without the outage that step would have ended long before. So
 * each operation knows how late it is, and an overdue wait ends no sooner than it would have, counted from the work that is running.
 */
import type { DueWait } from './open-waits.ts';
import type { Operation } from './operation.ts';

/** Every waking is a little late. That much is no outage. */
const LAG_MS_MIN = 1_000;

/** How late the end of this wait is. A message that was there before its wait began would have ended it at that beginning. */
export function lagOf({ operation, at }: DueWait, now: number): number {
  const lagMs = now - Math.max(at, operation.startedAt - operation.lagMs);
  return lagMs < LAG_MS_MIN ? 0 : lagMs;
}

/** Ledger time before which this wait may not end, unless the running work ends first. `assignedAt` is when the attempt began. */
export function heldUntil({ operation, at }: DueWait, open: Iterable<Operation>, assignedAt: number): number {
  let until = 0;
  if (at > assignedAt || operation.behaviour.isBackground === true) return until;
  for (const { lagMs, state } of open)
    if (lagMs > 0 && (state === 'running' || state === 'finished')) until = Math.max(until, at + lagMs);
  return until;
}
