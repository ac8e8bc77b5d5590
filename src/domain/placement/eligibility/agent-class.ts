/** Agents that can take the same tasks, with the heaps from which placement chooses among them. */
import type { KeyedHeap } from '../../../lib/heap.ts';
import type { RunningRole } from '../../base/actor-tasks.ts';
import type { AgentId } from '../../base/ids.ts';
import { canTake, isHeldBack, type Ability } from './ability.ts';
import type { Requirement } from './requirement.ts';
import type { QuietAgent, FreeAgent } from '../choice/free-agent.ts';

export interface AgentClass {
  readonly ability: Ability;
  /** No heartbeat of these agents has arrived, so `ability` has only what any agent can do. */
  readonly isUnheard: boolean;
  readonly fullRoles: readonly RunningRole[];
  readonly capacities: KeyedHeap<FreeAgent>;
  /** The same agents, ordered for tasks that must run alone. */
  readonly quiet: KeyedHeap<QuietAgent>;
  /** Agents whose position in `quiet` is stale. They are sorted lazily, because tasks that must run alone are rare. */
  readonly unsorted: Map<AgentId, FreeAgent>;
}

export function takesNow({ ability, fullRoles, isUnheard }: AgentClass, requirement: Requirement): boolean {
  if (isUnheard && requirement.needsHeartbeat === true) return false;
  if (requirement.role !== undefined && fullRoles.includes(requirement.role)) return false;
  return canTake(ability, requirement) && !isHeldBack(ability, requirement);
}

/** The class's best agent or, for a task that names its agent, that one if it is in the class and has a free slot. */
export function nextOf<T extends FreeAgent>(capacities: KeyedHeap<T>, { agent }: Requirement): T | undefined {
  return agent === undefined ? capacities.peek() : capacities.get(agent);
}

/** How much an agent is to be avoided: 0 for not at all, and infinity if it is ruled out. */
export type Penalty = (agent: AgentId) => number;

/** The first of the agents with the lowest finite penalty. The cost grows with the number of agents that have a penalty. */
export function leastPenalised<T extends FreeAgent>(
  heaps: readonly KeyedHeap<T>[],
  penalty: Penalty,
  isBefore: (a: T, b: T) => boolean,
): T | undefined {
  let best: T | undefined;
  let lowest = Infinity;
  const visit = (capacity: T): boolean => {
    const own = penalty(capacity.key);
    if (own < lowest || (own === lowest && best !== undefined && isBefore(capacity, best)))
      [best, lowest] = [capacity, own];
    return own > 0;
  };
  for (const heap of heaps) heap.descend(visit);
  return best;
}

export function close({ capacities, quiet, unsorted }: AgentClass, id: AgentId): void {
  capacities.remove(id);
  quiet.remove(id);
  unsorted.delete(id);
}
