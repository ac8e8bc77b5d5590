/** A promise waits for those that the transition which started it has stopped. */
import { ACTOR_WAIT_MS } from '../base/actor-tasks.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { childrenOf } from './descendants.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

/** Whether the task is such a promise, and one of those has yet to settle. */
export function followsOpenPromise(state: FleetState, task: Task): boolean {
  const { id: parent, follows: keys } = task.spec.parent ?? {};
  const instance = keys && parent && peekInMemory(state, parent);
  if (keys === undefined || instance === undefined) return false;
  return childrenOf(instance).some(({ key, id }) => {
    const stopped = keys.includes(key) ? peekInMemory(state, id as TaskId) : undefined;
    return stopped !== undefined && !isEnded(stopped);
  });
}

/** How long such a promise has waited since it got an agent, and whether it still does. Null for any other task. */
export function waitOfFollower(task: Task, now: number): { waitedMs: number; isWaiting: boolean } | null {
  const [first] = task.attempts;
  if (first?.attempt !== 1 || task.spec.parent?.follows === undefined) return null;
  const begunAt = first.startedAt ?? first.endedAt;
  const waitedMs = Math.min((begunAt ?? now) - first.assignedAt, ACTOR_WAIT_MS);
  return { waitedMs, isWaiting: begunAt === null && waitedMs < ACTOR_WAIT_MS };
}
