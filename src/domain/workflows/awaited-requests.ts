/** A request cannot be withdrawn, and an actor acts on it soon, and its undo must not overtake it. So the cancellation of its caller waits for the answer. */
import { OUTCOME } from '../answers/answers-model.ts';
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import { certainKindOf } from '../base/task-kind.ts';
import { currentAnnouncement } from '../types/known-types.ts';
import type { Child } from './workflow-state.ts';

/** For a caller that is cleaning up. */
export function isAwaitedRequest(
  state: FleetState,
  { durable }: Task,
  { ticket, type, cancellable }: Child,
): boolean {
  if (ticket === undefined || durable?.cleanup?.isAnnounced !== true) return false;
  const request = state.openRequests.byTicket.get(ticket);
  if (request === undefined || request.number === OUTCOME || state.format < formatFor.awaitedRequests)
    return false;
  if (cancellable === 'awaited') return true;
  const callee = state.tasks.peek(request.id);
  return ((callee && certainKindOf(callee)) ?? currentAnnouncement(state, type)?.definition.kind) === 'actor';
}

export function awaitedRequestsOf(state: FleetState, task: Task): string[] {
  const children = [...(task.durable?.children.values() ?? [])];
  return children.filter((each) => isAwaitedRequest(state, task, each)).map(({ key }) => key);
}
