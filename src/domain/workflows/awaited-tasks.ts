/** What a suspended task waits for. */
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { latestOf } from './chains.ts';
import type { Child } from './workflow-state.ts';
import { isCold } from '../base/cold-tasks.ts';

/** The open children, requests and votes that would wake the task. */
export function awaitedChildren({ status, durable }: Task): Child[] {
  if (status !== 'suspended' || durable === undefined || durable.wake?.children === 'none') return [];
  return [...durable.children.values()].filter((child) => child.status === 'open');
}

/** The open task that this child is, or that has this request. A cold child is left out: it only waits for a message or a time. */
export function awaitedTaskOf(state: FleetState, { kind, id, ticket = '' }: Child): Task | undefined {
  if (kind === 'vote' || (kind === 'child' && isCold(state, id))) return undefined;
  // An unread request goes on to the next task of its recipient's name.
  const task = latestOf(state, state.openRequests.byTicket.get(ticket)?.id ?? (id as TaskId));
  // A listener runs for as long as its state lasts, and nobody waits for its end.
  return task === undefined || isEnded(task) || task.spec.parent?.actor === 'listener' ? undefined : task;
}

/** The task, the tasks that it waits for, those that these wait for, and so on. */
export function* withAwaitedTasks(state: FleetState, root: Task): Iterable<Task> {
  // Requests can form a cycle. The iteration visits the additions.
  const tasks = new Map([[root.spec.id, root]]);
  for (const task of tasks.values()) {
    yield task;
    for (const child of awaitedChildren(task)) {
      const awaited = awaitedTaskOf(state, child);
      if (awaited !== undefined && !tasks.has(awaited.spec.id)) tasks.set(awaited.spec.id, awaited);
    }
  }
}
