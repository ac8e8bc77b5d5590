/**
 * Attempts that the leader gave up although their handler went on. Until a later attempt is assigned, such an attempt can be
 * resumed, and its result is recorded.
 *
 * The leader never aborts an attempt that can be resumed: a handler may return a partial result when its signal is aborted.
 */
import type { AgentId, TaskId } from '../base/ids.ts';
import {
  currentAttempt,
  listedOrUnlisted,
  partsOfKey,
  type Attempt,
  type FleetState,
} from '../base/state.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

interface AttemptId {
  readonly id: TaskId;
  readonly attempt: number;
}

/** The process that ran an attempt. */
export type Reporter = Pick<Attempt, 'agent' | 'incarnation'>;

/** Whether this process's attempt was interrupted, has not been aborted, and is still the latest of a task that waits. */
export function isResumable(state: FleetState, from: Reporter, { id, attempt }: AttemptId): boolean {
  const task = taskInMemory(state, id);
  // No interruptions: it was interrupted in format 2, or the task failed and was retried by hand.
  if (task?.status !== 'pending' || task.attempt !== attempt || task.interruptions === 0) return false;
  // The task has not kept the version of an interrupted offer, so that must not go on to run it.
  if (state.diverged.has(id)) return false;
  const latest = currentAttempt(task);
  if (latest?.agent !== from.agent || latest.incarnation !== from.incarnation) return false;
  // A hand-back by a leaving agent has no error.
  if ((latest.end !== 'lost' && latest.end !== 'returned') || latest.error === null) return false;
  const member = listedOrUnlisted(state, from.agent);
  if (member?.incarnation !== from.incarnation || member.status === 'left') return false;
  // An agent that joins again is told to abort whatever was not resumed then.
  return (latest.endedAt ?? 0) > member.joinedAt;
}

/**
 * The attempts among `keys` that continue when their agent joins again: those that are known to have started. A daemon starts afresh if the
 * agent is no longer listed. A restart repeats none of its work, and so long an outage may have left its handler with a dead connection.
 */
export function resumableOf(state: FleetState, from: Reporter, keys: readonly string[]): AttemptId[] {
  return keys.map(partsOfKey).filter((each) => {
    const task = taskInMemory(state, each.id);
    if (task?.daemon !== undefined && !state.members.has(from.agent)) return false;
    const startedAt = task?.attempts.at(-1)?.startedAt ?? null;
    return startedAt !== null && isResumable(state, from, each);
  });
}

/** The agents that have an attempt which can be resumed. It scans the tasks, because an unacknowledged attempt is in no member's `lost`. */
export function agentsWithResumable(state: FleetState): Set<AgentId> {
  const agents = new Set<AgentId>();
  if (state.counts.tasks.pending === 0) return agents;
  for (const task of state.tasks.uncompressed()) {
    const latest = task.status === 'pending' ? currentAttempt(task) : undefined;
    if (latest !== undefined && isResumable(state, latest, { id: task.spec.id, attempt: latest.attempt }))
      agents.add(latest.agent);
  }
  return agents;
}
