/**
 * How a failed child stands to its parent. Until the parent goes on with the failure, the child's outcome stays unread in its mailbox,
 * and a retry of the child can still take that outcome back.
 */
import { toldTicketOf } from '../answers/answers-model.ts';
import type { TaskId } from '../base/ids.ts';
import { latestOf } from './chains.ts';
import { currentAttempt, isEnded, type FleetState, type Task } from '../base/state.ts';
import type { ChildMessage } from './workflow-state.ts';
import { lacksItsName } from './names.ts';
import { hasPendingUndos } from './undos.ts';
import { isCold } from '../base/cold-tasks.ts';

/** The unread ends of the task's children that failed or were cancelled, and have not been retried since. */
export function unreadFailuresOf(state: FleetState, { durable }: Task): ChildMessage[] {
  return [...(durable?.mailbox.values() ?? [])].filter(
    (each): each is ChildMessage =>
      each.kind === 'child' && each.status !== 'completed' && !isOutdated(state, each),
  );
}

/** The failed tasks that keep a request whose answer this task can still get: see `renewAnswer`. */
export function failedCalleesOf({ openRequests, tasks }: FleetState, { spec, durable }: Task): TaskId[] {
  return [...(durable?.children.values() ?? [])].flatMap(({ message }) => {
    const id = openRequests.byTicket.get(toldTicketOf(spec.id, message ?? 0))?.id;
    return id !== undefined && tasks.head(id)?.status === 'failed' ? id : [];
  });
}

/** Whether the child has been retried since this outcome. */
export function isOutdated(state: FleetState, end: ChildMessage): boolean {
  const child = end.status === 'failed' ? latestOf(state, end.id) : undefined;
  return child !== undefined && (child.endedAt ?? Infinity) > end.at;
}

/** Whether a handler may be acting on the task's messages. One whose attempt was given up may still be running. */
export function mayBeRunning(task: Task): boolean {
  const end = currentAttempt(task)?.end;
  const isGivenUp =
    task.status === 'pending' && task.interruptions > 0 && (end === 'lost' || end === 'returned');
  return end === null || isGivenUp;
}

/** Why the result of this failed task might not reach its parent after a retry. Null if it would, or if there is no parent. */
export function whyUnwanted(state: FleetState, { spec }: Task): string | null {
  if (spec.parent === undefined) return null;
  const who = `its parent ${spec.parent.id}`;
  if (isCold(state, spec.parent.id)) return `${who} has gone on without it`;
  const parent = state.tasks.get(spec.parent.id);
  if (parent === undefined) return `${who} has ended`;
  const { status, durable } = parent;
  if (status === 'cancelling') return `${who} is being cancelled`;
  if (isEnded(parent) && status !== 'failed') return `${who} is ${status}`;
  if (durable?.cleanup !== undefined && spec.parent.cancellable !== false)
    return `${who} was cancelled or has expired`;
  if (durable?.children.get(spec.parent.key)?.id !== spec.id) return `${who} has gone on without it`;
  if (mayBeRunning(parent)) return `${who} is running, and may go on with its failure`;
  if (status !== 'failed') return null;
  if (lacksItsName(state, parent)) return `${who} has failed and was replaced`;
  const above = whyUnwanted(state, parent);
  return above === null ? null : `${who} has failed, and ${above}`;
}

/** Whether this failed task was ended by the failure of a step or child of its cleanup, or its cleanup has left undos. */
export function hasFailedCleanup(task: Task): boolean {
  if (task.status === 'failed' && task.durable?.cleanup !== undefined && hasPendingUndos(task)) return true;
  return currentAttempt(task)?.blame?.isCleanup === true;
}

/** Whether this task has a cleanup that has run, and that a retry would not continue. A handler that only lets `Cancelled` pass saves nothing. */
export function mayHaveUndone(task: Task): boolean {
  const cleanup = task.durable?.cleanup;
  if (cleanup === undefined || hasFailedCleanup(task)) return false;
  return cleanup.isAnnounced !== true || cleanup.hasSaved === true;
}
