/**
 * A retired agent keeps a build available for the tasks that depend on it. It gets a task in three cases:
 *
 * 1. The task names it.
 * 2. The task has diverged, and is offered to it.
 * 3. The task continues work that has begun, and needs a version above the first with which no other agent can take it.
 */
import type { AgentId } from '../../base/ids.ts';
import type { FleetState } from '../../base/state.ts';
import type { PresentAbility } from './ability.ts';
import type { Requirement } from './requirement.ts';
import { canTake, mayNeedRetired } from './rules.ts';

/** Whether retired agents may get this pending task now. Another agent that is merely busy keeps it from them, and a draining one does not. */
export function isForRetired(
  { members }: FleetState,
  requirement: Requirement,
  abilities: readonly PresentAbility[],
): boolean {
  if (requirement.agent !== undefined) return true;
  const takesTasks = (id: string): boolean => members.get(id as AgentId)?.status === 'alive';
  const hasOther = abilities.some(
    (each) => !each.isRetired && canTake(each, requirement) && [...each.agents].some(takesTasks),
  );
  return mayNeedRetired(requirement) && !hasOther;
}
