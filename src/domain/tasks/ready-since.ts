/** Since when a pending task has been ready to start. */
import { waitingSince, type Attempt, type FleetState, type Task } from '../base/state.ts';

/**
 * Ledger time. A delay, an approval and a suspension are no wait for an agent. The state does not record when a backoff ended, so for a
 * retry this is the end of the attempt before it, and the task may have become ready later.
 */
export function readySince({ proposals }: Pick<FleetState, 'proposals'>, task: Task): number {
  const { notBefore, proposal } = task.spec;
  const approvedAt = proposal === null ? null : proposals.get(proposal)?.decidedAt;
  const ranUntil = lastRunOf(task)?.endedAt;
  return Math.max(waitingSince(task), notBefore ?? 0, approvedAt ?? 0, task.retriedAt ?? 0, ranUntil ?? 0);
}

/** The latest attempt that has ended. One that was handed back never ran, so it does not count. */
export function lastRunOf({ attempts }: Task): Attempt | undefined {
  return attempts.findLast(({ end }) => end !== null && end !== 'returned');
}
