/**
 * Bulk cancel, retry and delete, in steps of one decision each. A step takes the next selected tasks that the change still applies to, so
 * the caller repeats it until `isLastStep`.
 */
import { present } from '../../lib/assert.ts';
import { sumOf } from '../../lib/sum.ts';
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { decideRetry } from './decide-retry.ts';
import { isRetriedInBulk, votesToAskAgain, type AskAgain } from './retry-advice.ts';
import { decideCancel } from './decide-tasks.ts';
import { idsIn, runsOf } from '../base/id-runs.ts';
import type { TaskId } from '../base/ids.ts';
import { keyLimitOf, rememberedKey, repeatOf, type NamedRequest } from '../keys/request-keys.ts';
import { savedCountOf, type FleetState, type Task, type TaskStatus } from '../base/state.ts';
import { endStatuses } from '../base/statuses.ts';
import { decideDeletions } from '../retention/erasure-feature.ts';
import { keptSuccessorOf } from '../workflows/chains.ts';
import { messagesToPassOn } from '../workflows/workflow-state.ts';
import { remindersKeyOf } from './reminders.ts';
import { owesCleanup } from './cleanup-terms.ts';
import { refusalOfChoice, refusalOfColdDescendants, type CleanupChoice } from './held-cancellations.ts';
import { isSkippedAfterHook, type DespiteHook } from './hook-retries.ts';
import { requestLike } from '../votes/ask-again.ts';
import { limitOfOpenVotes } from '../votes/open-votes.ts';
import type { ProposalRequest } from '../votes/proposal-request.ts';
import { tryEarly } from './early-tries.ts';

/** Maximum number of tasks per step. Together with their proposals, they fit in one entry. */
export const BULK_STEP_MAX = 1_000;

export type BulkChange = 'cancel' | 'retry' | 'delete';

/** The statuses to which each change applies. */
export const changeable: Readonly<Record<BulkChange, readonly TaskStatus[]>> = {
  cancel: ['awaiting_approval', 'scheduled', 'pending', 'assigned', 'running', 'suspended'],
  retry: ['failed'],
  delete: endStatuses,
};

/** Whether the task holds messages or reminders, and has stored nothing. In a type of actors, that is a new actor with accepted calls. */
export function awaitsFirstCall(state: FleetState, task: Task): boolean {
  if (savedCountOf(task) > 0 || task.status === 'completed' || task.status === 'cancelled') return false;
  return (task.durable?.sent ?? 0) > 0 || state.backlogs.has(remindersKeyOf(state, task.spec.id));
}

/**
 * Whether the change discards a message that the task has not read. A cancellation passes on those that were sent with `orStart`, except
 * the one that started the task. A task that has completed or was cancelled would never have read its messages.
 */
export function losesMessages({ status, durable }: Task, change: BulkChange): boolean {
  const unread = durable?.sent ?? 0;
  switch (change) {
    case 'cancel':
      return unread > 0 && unread > messagesToPassOn(durable).length;
    case 'delete':
      return unread > 0 && status === 'failed';
    case 'retry':
      return false;
  }
}

type BulkMode = AskAgain & CleanupChoice & DespiteHook;

/** Whether the change applies to a task with a matching status. */
export function canBeChanged(state: FleetState, task: Task, change: BulkChange, how: BulkMode = {}): boolean {
  switch (change) {
    case 'cancel':
      if (how.force === true) return task.status !== 'failed';
      // A task that is cleaning up has been cancelled already.
      return task.status === 'failed' ? owesCleanup(state, task) : task.durable?.cleanup === undefined;
    case 'retry':
      return isRetriedInBulk(state, task, how) && !isSkippedAfterHook(state, task, how);
    case 'delete':
      // A chain is deleted whole, so its latest task decides.
      return keptSuccessorOf(state, task.spec.id) === undefined;
  }
}

/** `find` has already left out the tasks that need `despiteHook`. Its functions are not called for a retry. Together they give at most `BULK_STEP_MAX` tasks. */
interface BulkStep extends BulkMode {
  readonly change: BulkChange;
  /** A retry ends the pauses of the tasks. */
  readonly now?: boolean | undefined;
  /** The next eligible tasks in memory. */
  readonly find: () => readonly TaskId[];
  /** Deletes the next selected runs of the archive, and returns their ids. */
  readonly deleteArchived?: () => readonly TaskId[];
}

/** A step with `askAgain` may stop early, so only one that changes nothing is the last. */
export function isLastStep(changed: number, { askAgain }: AskAgain): boolean {
  return askAgain === true ? changed === 0 : changed < BULK_STEP_MAX;
}

/**
 * The tasks for one step with `askAgain`: as many as the limits on open votes admit, and as fill one entry, since each new vote copies
 * a payload. The others stay selected for a later step. If none fits, it returns the first, whose retry then says what is in the way.
 */
export function fittingNewVotes(context: DecisionContext, ids: readonly TaskId[]): readonly TaskId[] {
  const { state, settings } = context;
  let admitted: readonly ProposalRequest[] = [];
  let bytesLeft = settings.entryBytesMax;
  const fitting: TaskId[] = [];
  for (const id of ids) {
    const votes = votesToAskAgain(state, present(state.tasks.peek(id), 'task ', id));
    const all = admitted.concat(votes.map(requestLike));
    if (limitOfOpenVotes(context, all) !== null) continue;
    fitting.push(id);
    admitted = all;
    bytesLeft -= sumOf(votes, ({ bytes }) => bytes);
    if (bytesLeft <= 0) break;
  }
  return fitting.length === 0 ? ids.slice(0, 1) : fitting;
}

/** Returns the tasks that it has retried. If no vote can be opened now, the step is refused with the first reason. */
function retryAskingAgain(context: DecisionContext, ids: readonly TaskId[]): Verdict<readonly TaskId[]> {
  const verdicts = ids.map((id) => decideRetry(context, id, { askAgain: true, despiteHook: true }));
  const retried = ids.filter((_, i) => verdicts[i]?.kind === 'accepted');
  const [first] = verdicts;
  return retried.length === 0 && first?.kind === 'refused' ? first : accepted(retried);
}

function keepsMessage({ tasks }: FleetState, id: TaskId): boolean {
  return tasks.peek(id)?.spec.refused !== undefined;
}

/** Returns the number changed; a retry gets the same answer. */
export function decideBulk(
  context: DecisionContext,
  request: NamedRequest,
  { change, askAgain, now, force, cleanup, find, deleteArchived }: BulkStep,
): Verdict<number> {
  const repeat = repeatOf(context, request);
  if (repeat !== undefined) return 'kind' in repeat ? repeat : accepted(idsIn(repeat.tasks).length);
  const limit = keyLimitOf(context, request);
  if (limit !== null) return refused('LIMIT_REACHED', limit);
  let tasks = find();
  if (now === true)
    for (const id of tasks) tryEarly(context, present(context.state.tasks.get(id), 'task ', id));
  else if (askAgain === true) {
    const retried = retryAskingAgain(context, tasks);
    if (retried.kind === 'refused') return retried;
    tasks = retried.value;
  } else if (change === 'delete' && tasks.length > 0) {
    const refusal = decideDeletions(
      context,
      tasks.flatMap((id) => context.state.tasks.get(id) ?? []),
    );
    if (refusal !== null) return refusal;
  } else if (change === 'cancel') {
    const found = tasks.values().map((id) => present(context.state.tasks.peek(id), 'task ', id));
    const refusal =
      refusalOfChoice(context.state, found, { force, cleanup }) ??
      refusalOfColdDescendants(context, tasks, { force });
    if (refusal !== null) return refusal;
    for (const id of tasks) decideCancel(context, id, { force, cleanup });
  }
  // A refused message stays failed while the mailbox of its recipient is full.
  else
    tasks = tasks.filter(
      (id) =>
        decideRetry(context, id, { despiteHook: true }).kind === 'accepted' ||
        !keepsMessage(context.state, id),
    );
  const changed = [...(deleteArchived?.() ?? []), ...tasks];
  if (changed.length === 0) return accepted(0);
  context.emit({
    type: 'request.accepted',
    request: rememberedKey(context, request),
    tasks: runsOf(changed),
  });
  return accepted(changed.length);
}
