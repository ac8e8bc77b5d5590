/**
 * Whether a task or call uses its seed. An agent without the feature `causalKeys` ignores seeds, and work must have the same keys in every
 * attempt. So the first assignment of a task, or the first that has a call in the mailbox, makes the choice for good. If a present agent of
 * the type lacks the feature, that assignment drops the seed. Otherwise the work needs the feature from then on.
 */
import type { Task } from '../base/state.ts';
import { hasSeed, removeSeed, type WorkflowState } from '../workflows/workflow-state.ts';

/** What the choice reads of a task. */
export interface SeededTask extends Pick<Task, 'keySeed' | 'cold'>, Partial<Pick<Task, 'attempt'>> {
  readonly durable?:
    | Pick<WorkflowState, 'isActor' | 'saved' | 'mailbox' | 'seeded' | 'shown' | 'assignedUpTo'>
    | undefined;
}

/** Nothing tells an actor from another task until one of them has saved something. */
export function mayBeActor({ durable, cold }: SeededTask): boolean {
  return durable === undefined || durable.isActor === true || (cold?.values ?? durable.saved.size) === 0;
}

/**
 * What the task's seeds require of its next agent:
 * - `feature`: the task or one of its calls has begun with a seed.
 * - `heartbeat`: the choice is still to be made, and must not rest on a guess about the agent. A task with calls needs no such rule,
 *   because it only goes to agents that have announced `durable`.
 */
export function seedsRequire(task: SeededTask): 'feature' | 'heartbeat' | null {
  const { keySeed, attempt, durable } = task;
  if (keySeed !== undefined) return attempt === 0 ? 'heartbeat' : 'feature';
  if (durable === undefined || durable.seeded === 0 || !mayBeActor(task)) return null;
  for (const message of durable.mailbox.values())
    if (hasSeed(message)) return message.number <= lastAssigned(durable) ? 'feature' : null;
  return null;
}

/** False if the next assignment has nothing to choose. */
export function mayHaveNewSeeds({ keySeed, attempt, durable }: Task): boolean {
  return (keySeed !== undefined && attempt === 0) || (durable?.seeded ?? 0) > 0;
}

/** Call before the assignment changes the task. Its caller accounts for the bytes. */
export function dropNewSeeds(task: Task): void {
  const { attempt, durable } = task;
  if (attempt === 0) delete task.keySeed;
  if (durable === undefined) return;
  for (let number = lastAssigned(durable) + 1; number <= durable.numbered; number += 1) {
    const message = durable.mailbox.get(number);
    if (message?.kind === 'sent' && hasSeed(message)) removeSeed(durable, message);
  }
}

/** The number of the latest message that the mailbox had at an assignment. */
function lastAssigned({ assignedUpTo, shown }: NonNullable<SeededTask['durable']>): number {
  return assignedUpTo ?? shown;
}
