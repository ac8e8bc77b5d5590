/**
 * A task with `expiresMs` fails with `EXPIRED` when it waits at or after its expiry time, and its descendants are cancelled. A plain task's
 * running attempt is never cut short. A workflow is stopped as by a cancellation, also while it runs. The `lateMs` of a schedule
 * gives the task of a tick an expiry time until it starts. An actor that has a state expires only by its `idleMs`, and then completes.
 */
import { isDiverged } from '../workflows/workflow-state.ts';
import { fullDuration } from '../../lib/duration.ts';
import { ancestorsOf, nextExpiryInLineage } from '../base/ancestors.ts';
import type { DecisionContext } from '../base/decision.ts';
import { errorText } from '../base/error-text.ts';
import { expiryTimeOf } from '../base/expiry-time.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { isResultHeld } from '../capacity/capacity-wait.ts';
import { latestStartOf } from './late-starts.ts';
import { withdrawProposal } from '../votes/decide-proposals.ts';
import { beginCleanup, endCleanupIfDue } from './cleanup.ts';
import { cleanupTermsOf, isBegunWorkflow } from './cleanup-terms.ts';
import { cancelDescendants } from '../workflows/descendants.ts';
import { abortDeadlineOf } from '../workflows/stops.ts';
import { hasActorState } from '../base/task-kind.ts';
import { endIdle, idleEndOf } from './idle-actors.ts';
import { endCancelled, isActive } from './end-task.ts';

/** The code of the task's error. It is not an `ErrorCode`, since no request is refused with it. */
export const EXPIRED = 'EXPIRED';

/** Ledger time at which the task expires, or null if it has no such time or cannot expire now. */
export function expiryOf(state: FleetState, task: Task): number | null {
  const own = task.spec.options?.expiresMs === undefined ? ownExpiryOf(task) : givenExpiryOf(state, task);
  const latestStart = latestStartOf(state, task);
  return latestStart === null ? own : Math.min(own ?? Infinity, latestStart + 1);
}

function givenExpiryOf(state: FleetState, task: Task): number | null {
  if (task.durable?.cleanup !== undefined || !isBegunWorkflow(state, task)) return ownExpiryOf(task);
  if (task.defaultExpiresMs === task.spec.options?.expiresMs) return null;
  const isRunning = task.status === 'assigned' || task.status === 'running' || isResultHeld(task);
  return isRunning ? expiryTimeOf(task) : ownExpiryOf(task);
}

/** Like `expiryOf`, as far as the task alone tells. It has neither the bound of a schedule, nor what its type's announcement changes. */
export function ownExpiryOf(task: Task): number | null {
  if (hasActorState(task)) return idleEndOf(task);
  const { spec, durable } = task;
  const expiresMs = spec.options?.expiresMs;
  if (expiresMs === undefined || durable?.cleanup !== undefined) return null;
  // The work is done if only its result waits for capacity, so the task is treated as one whose attempt still runs.
  const status = isResultHeld(task) ? 'running' : task.status;
  const isWaiting =
    status === 'pending' ||
    status === 'scheduled' ||
    status === 'suspended' ||
    status === 'awaiting_approval';
  const canCleanUp = durable?.cleanupMs !== undefined && (status === 'assigned' || status === 'running');
  return isWaiting || canCleanUp ? expiryTimeOf(task) : null;
}

/** Acts on the task's expiry, or on the deadline of its cleanup, if that has come. Says whether the task has ended. */
export function expireIfDue(context: DecisionContext, task: Task | undefined): boolean {
  if (task === undefined) return false;
  if (task.durable?.cleanup !== undefined) return endCleanupIfDue(context, task);
  if ((abortDeadlineOf(context.state, task) ?? Infinity) <= context.at) {
    endCancelled(context, task, { lingers: true, reason: 'its handler did not stop, and held up a cleanup' });
    return true;
  }
  if ((expiryOf(context.state, task) ?? Infinity) > context.at) return false;
  if (idleEndOf(task) !== null) {
    endIdle(context, task);
    return true;
  }
  const { id, proposal, options, tick } = task.spec;
  const what =
    (givenExpiryOf(context.state, task) ?? Infinity) <= context.at
      ? `expired after ${fullDuration(options?.expiresMs ?? 0)}`
      : `became later than lateMs of schedule ${tick?.schedule ?? ''} allows`;
  const message = `${what} ${circumstancesOf(task)}`;
  const error = { message, code: EXPIRED };
  const terms = cleanupTermsOf(context.state, task);
  if (terms !== null) {
    beginCleanup(context, task, { expiry: error, ...terms });
    return false;
  }
  if (proposal !== null) withdrawProposal(context, proposal);
  const lingers = isActive(task);
  context.emit({ type: 'task.failed', id, end: lingers ? 'timedOut' : null, error, lingers });
  cancelDescendants(context, task);
  return true;
}

function circumstancesOf(task: Task): string {
  if (task.status === 'awaiting_approval') return 'while waiting for approval';
  if (isDiverged(task)) return 'while diverged from its code';
  if (task.status === 'suspended') return 'while suspended';
  if (task.status === 'assigned' || task.status === 'running') return 'while running';
  const last = currentAttempt(task);
  if (last !== undefined && last.error !== null)
    return `while waiting for a retry; attempt ${last.attempt}: ${errorText(last.error)}`;
  if (task.status === 'scheduled') return 'before it was due';
  const agent = task.spec.options?.agent;
  return agent === undefined ? 'while waiting for an agent' : `while waiting for agent ${agent}`;
}

/** The task's expiry, or an earlier ledger time after `now` at which an ancestor may stop waiting for it; or infinity. */
export function nextDeadlineOf(state: FleetState, task: Task, now: number): number {
  // The timer of an ancestor may be the time limit of its wait for this task.
  const timers = ancestorsOf(state, task).map(({ durable }) => durable?.wake?.at ?? Infinity);
  return Math.min(
    expiryOf(state, task) ?? Infinity,
    nextExpiryInLineage(state, task, now),
    ...timers.filter((at) => at > now),
  );
}
