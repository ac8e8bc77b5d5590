/** What a daemon's own attempts tell of the agents to which it has moved. */
import { doubledMs } from '../../../../lib/backoff.ts';
import { HOUR_MS, MINUTE_MS } from '../../../../lib/duration.ts';
import { hasRunStably } from '../../../base/daemon.ts';
import type { Member, Task } from '../../../base/state.ts';

/** For this long, a daemon is not moved back to a process on which it could not run. */
const AVOIDED_MS = 10 * MINUTE_MS;
const AVOIDED_MS_MAX = 8 * HOUR_MS;

/** Whether the daemon was working on another agent until it moved to that of its latest attempt. Call when that attempt has failed. */
export function hadMovedWorking({ attempts, failures, interruptions }: Task): boolean {
  const [before, latest] = [attempts.at(-2), attempts.at(-1)];
  const hasMoved = before?.end === 'returned' && before.startedAt !== null && before.agent !== latest?.agent;
  // The counts include this failure, and a daemon that has been restarted once since it was stable still counts as working.
  return hasMoved && failures + interruptions <= 2;
}

/**
 * Fewer than five daemons make no streak, so a broken agent would interrupt them for ever. Each further move that has failed there
 * therefore quadruples the time. Retries do not count, since an outage of the daemon's own device causes many of them on every agent.
 */
export function hasLatelyFailedOn({ attempts }: Task, { incarnation }: Member, now: number): boolean {
  let [failedAt, failedMoves, wasWorkingElsewhere] = [-Infinity, 0, false];
  for (const each of attempts) {
    const isThere = each.incarnation === incarnation;
    if (isThere && hasRunStably(each)) failedMoves = 0;
    else if (isThere && each.end === 'failed') {
      failedAt = each.assignedAt;
      if (wasWorkingElsewhere) failedMoves += 1;
    }
    wasWorkingElsewhere = !isThere && each.end !== 'failed';
  }
  const doublings = 2 * Math.max(0, failedMoves - 1);
  return now - failedAt < doubledMs({ doublings, baseMs: AVOIDED_MS, maxMs: AVOIDED_MS_MAX });
}
