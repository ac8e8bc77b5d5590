/** Emits the ends that free a task's name, together with what must be in the same entry. */
import { messagesToPassOn } from '../workflows/workflow-state.ts';
import { holderOf } from '../workflows/names.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { EventOf } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import type { RequestValue, LedgerValue } from '../base/stored-value.ts';
import { withdrawProposal } from '../votes/decide-proposals.ts';
import { createTask } from './create-task.ts';
import type { TaskRequest } from './task-spec.ts';
import { cancelDescendants } from '../workflows/descendants.ts';
import { storeValue } from '../values/decide-values.ts';
import { startedByMessage } from './type-defaults.ts';
import { isInDoubt } from '../workflows/doubtful-children.ts';

type Cancellation = Omit<EventOf<'task.cancelled'>, 'type' | 'id'>;

export function endCompleted(context: DecisionContext, task: Task, reported: RequestValue): void {
  const result = storeValue(context, reported);
  context.emit({ type: 'task.completed', id: task.spec.id, attempt: task.attempt, result });
  if (task.durable !== undefined) restartForUnread(context, task);
}

export function endCancelled(context: DecisionContext, task: Task, how: Cancellation = {}): void {
  emitCancelled(context, task, how);
  if (task.durable === undefined) return;
  cancelDescendants(context, task);
  restartForUnread(context, task);
}

/** Whether the task has an attempt that has not ended. */
export function isActive({ status }: Task): boolean {
  return status === 'assigned' || status === 'running' || status === 'cancelling';
}

/** Like `endCancelled`, for a task in any open status. With `lingers`, its handler is aborted and keeps its slot until it returns. */
export function endAtOnce(context: DecisionContext, task: Task, how: Cancellation): void {
  if (isActive(task) && task.status !== 'cancelling')
    context.emit({ type: 'task.cancelling', id: task.spec.id });
  endCancelled(context, task, how);
}

/** Like `endCancelled`, for a caller that gives the name to another task at once. */
export function emitCancelled(context: DecisionContext, task: Task, how: Cancellation): void {
  const { spec } = task;
  if (spec.proposal !== null) withdrawProposal(context, spec.proposal);
  context.emit({
    type: 'task.cancelled',
    id: spec.id,
    ...how,
    ...(isInDoubt(context.state, task, how.blame) && { isInDoubt: true }),
  });
}

/** Starts a new task of the same name if an unread message was sent with `orStart`. A task that waited for the name has taken those. */
function restartForUnread(context: DecisionContext, task: Task): void {
  const [first] = messagesToPassOn(task.durable);
  if (first === undefined || holderOf(context.state, task.spec) !== undefined) return;
  createTask(
    context,
    { ...startedByMessage(first, first.start as TaskRequest<LedgerValue>), payload: null },
    { isRestart: true },
  );
}
