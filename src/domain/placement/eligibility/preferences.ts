/** Some tasks avoid an agent only for as long as a better one is present. This adds those wishes to a requirement, for the rules to apply. */
import type { FleetState } from '../../base/state.ts';
import type { PresentAbility } from './ability.ts';
import { codesToAvoid } from './other-code.ts';
import { withPreferredVersion } from './preferred-versions.ts';
import type { Requirement } from './requirement.ts';
import { isForRetired } from './retirement.ts';

/** Returns the same object if the present agents make no difference. `abilities` is called only if they may. */
export function withPreferences(
  state: FleetState,
  requirement: Requirement,
  abilities: () => readonly PresentAbility[],
): Requirement {
  const raised = withPreferredVersion(state, requirement, abilities);
  const mayAvoidRetired = requirement.continuesVersion === true && abilities().some((each) => each.isRetired);
  if (raised === null && requirement.decliners === undefined && !mayAvoidRetired) return requirement;
  const avoidedCodes = codesToAvoid(raised ?? requirement, abilities());
  const acceptsRetired = isForRetired(state, raised ?? requirement, abilities());
  return { ...requirement, preferences: { raised, avoidedCodes, acceptsRetired } };
}
