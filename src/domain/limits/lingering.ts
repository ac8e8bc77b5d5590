/**
 * Handlers that outlive their attempt count in `running` limits until they return. Retention may drop their task before that, so
 * the state then keeps the task's scopes.
 */
import type { AgentId } from '../base/ids.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { attemptKey, partsOfKey, type FleetState, type Member, type Task } from '../base/state.ts';
import { groupOf, type Scoped } from './scopes.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

/** Stands for a task that was dropped in format 2. It counts only in `*`. */
const unknownTask: Scoped = { type: '', requiredCapabilities: [] };

/** The task of each of the member's lingering handlers. */
export function lingeringTasksOf(state: FleetState, { lingering }: Member): Scoped[] {
  return Array.from(
    lingering,
    (key) => taskInMemory(state, partsOfKey(key).id)?.spec ?? state.droppedHandlers.get(key) ?? unknownTask,
  );
}

/** Call when the task is dropped. */
export function keepScopesOf(state: FleetState, task: Task): void {
  if (task.attempt === 0 || (task.attempt === 1 && task.status === 'completed')) return;
  if (state.format < introducedIn.limits) return;
  const { id, type, requiredCapabilities } = task.spec;
  const group = groupOf(task.spec);
  const keep = (key: string): void => {
    state.droppedHandlers.set(key, {
      key,
      type,
      requiredCapabilities,
      options: group === undefined ? {} : { group },
    });
  };
  if (task.attempts.length < task.attempt) {
    // The record no longer names the agents of the earliest attempts.
    for (const member of state.members.values())
      for (const key of handlersOf(member)) if (partsOfKey(key).id === id) keep(key);
    return;
  }
  for (const { agent, attempt } of task.attempts)
    if (mayBeRunning(state, agent, attemptKey(id, attempt))) keep(attemptKey(id, attempt));
}

/** The member's handlers that belong to dropped tasks. */
export function droppedHandlersOf({ droppedHandlers }: FleetState, member: Member | undefined): string[] {
  if (member === undefined || droppedHandlers.size === 0) return [];
  return handlersOf(member).filter((key) => droppedHandlers.has(key));
}

/** Forgets those of the agent's handlers that can no longer be running. */
export function forgetScopes(state: FleetState, agent: AgentId, keys: readonly string[]): void {
  for (const key of keys) if (!mayBeRunning(state, agent, key)) state.droppedHandlers.delete(key);
}

/** Lost attempts are included, because they linger if their agent turns out to be alive. */
export function handlersOf({ lingering, lost }: Member): string[] {
  return [...lingering, ...lost];
}

function mayBeRunning({ members }: FleetState, agent: AgentId, key: string): boolean {
  const member = members.get(agent);
  return member !== undefined && (member.lingering.has(key) || member.lost.has(key));
}
