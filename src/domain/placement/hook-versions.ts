/**
 * A failure hook goes to at least the version of its payload while an agent has one. Unlike a task's `minVersion`, that never leaves it
 * without an agent: after a rollback, the older code gets it.
 */
import type { AgentId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import { canTake, type PresentAbility } from './ability.ts';
import type { Requirement } from './pending-task.ts';

/**
 * The requirement with its `preferredVersion` as the needed one, or null if it prefers none or no agent has that. An agent counts if it
 * is busy, retired or yet to announce its versions, but not if it is draining.
 */
export function withPreferredVersion(
  { members }: FleetState,
  { preferredVersion: version, ...rest }: Requirement,
  abilities: readonly PresentAbility[],
): Requirement | null {
  if (version === undefined) return null;
  const raised: Requirement = { ...rest, version, needsAnnounced: true, continuesVersion: true };
  const takesTasks = (id: string): boolean => members.get(id as AgentId)?.status !== 'draining';
  return abilities.some((each) => canTake(each, raised) && [...each.agents].some(takesTasks)) ? raised : null;
}
