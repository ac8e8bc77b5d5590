/** What a manual retry keeps of a task, and what it resets. */
import { keepErrorForHook } from '../failure-hooks/apply-failure-hooks.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { noteFresh } from '../versions/apply-versions.ts';
import { present } from '../../lib/assert.ts';
import type { EventOf } from '../base/events.ts';
import type { ProposalId } from '../base/ids.ts';
import { EXPIRED_VOTES_KEPT } from '../base/not-approved.ts';
import { given } from '../base/fields.ts';
import { forgiveFailures } from '../tasks/running-alone.ts';
import { currentAttempt, isEnded, type FleetState, type Task } from '../base/state.ts';
import { prepareRetry } from '../workflows/apply-retry.ts';
import { fieldsWith } from '../base/field-tables.ts';
import { taskFields } from '../tasks/task-fields.ts';
import { settleHoldings } from '../values/holders.ts';
import { startAfresh } from '../workflows/start-time.ts';
import { expectDaemon } from '../tasks/apply-daemon.ts';
import { retryCleanup } from '../workflows/lifetime-feature.ts';
import { forgetUsedTries } from '../workflows/used-tries.ts';

export function retry(state: FleetState, task: Task, event: EventOf<'task.retried'>): void {
  if (task.spec.options?.expiresMs !== undefined) task.retriedAt = state.at;
  if (task.spec.tick !== undefined && state.format >= introducedIn.retriedTicks) task.retriedAt = state.at;
  if (event.proposal !== undefined) replaceVote(task, event.proposal);
  forgiveFailures(task);
  forgetUsedTries(task);
  if (task.durable !== undefined && isEnded(task) && state.format >= introducedIn.manualRetries)
    task.durable.retry = 'manual';
  if (task.daemon !== undefined) expectDaemon(state, task);
  if (task.durable !== undefined) prepareRetry(state, task.durable, event, task.error);
  if (isEnded(task)) retryCleanup(state, task, event);
  settleHoldings(state, task);
  for (const name of fieldsWith(taskFields, 'retry', 'drop')) Reflect.deleteProperty(task, name);
  keepErrorForHook(state, task);
  task.error = null;
  task.endedAt = null;
  if (event.fresh === true && task.output !== undefined)
    task.output = task.output.map((record) => ({ ...record, isDiscarded: true }));
  if (state.format < introducedIn.repairs) return;
  if (event.fresh === true) noteFresh(task);
  if (event.fresh === true && task.storedOutput !== undefined)
    task.storedOutput = { ...task.storedOutput, discarded: task.attempt };
  if (event.fresh === true || event.from !== undefined) task.generation = (task.generation ?? 0) + 1;
  if (event.fresh === true) startAfresh(state, task);
  if (event.isWithParent === true) task.isRetriedWithParent = true;
  else if (task.isRetriedWithParent === true) delete task.isRetriedWithParent;
  // The task may fail again before its next attempt. The rest of the blame must not decide that retry.
  const last = currentAttempt(task);
  if (last?.blame !== undefined) last.blame = given({ step: last.blame.step });
}

function replaceVote(task: Task, proposal: ProposalId): void {
  const expired = present(task.spec.proposal, 'vote on task ', task.spec.id);
  task.expiredVotes = [...(task.expiredVotes ?? []), expired].slice(-EXPIRED_VOTES_KEPT);
  task.spec = { ...task.spec, proposal };
}
