/** Some tasks avoid an agent only for as long as a better one is present. This adds those wishes to a requirement, for the rules to apply. */
import type { FleetState } from '../../base/state.ts';
import type { PresentAbility } from './ability.ts';
import { codesToAvoid } from './other-code.ts';
import { withPreferredVersion } from './preferred-versions.ts';
import type { Requirement } from './requirement.ts';
import { isForRetired } from './retirement.ts';
import { evaluatorsOf, withAskers } from './declarations.ts';

/** Returns the same object if the present agents make no difference. `abilities` is called only if they may. */
export function withPreferences(
  state: FleetState,
  given: Requirement,
  abilities: () => readonly PresentAbility[],
): Requirement {
  const requirement = withAskers(state, given);
  const raised = withPreferredVersion(state, requirement, abilities);
  const mayAvoidRetired = requirement.continuesVersion === true && abilities().some((each) => each.isRetired);
  const isPlain = raised === null && requirement.decliners === undefined && !mayAvoidRetired;
  if (isPlain && (given.needsDefaults === undefined || evaluatorsOf(state, requirement, abilities) === null))
    return requirement;
  const avoidedCodes = codesToAvoid(raised ?? requirement, abilities());
  const acceptsRetired = isForRetired(state, raised ?? requirement, abilities());
  const preferences = { raised, avoidedCodes, acceptsRetired, evaluators: null };
  // This preference comes last, so that it never leaves the task without an agent that the others allow.
  const evaluators = evaluatorsOf(state, { ...requirement, preferences }, abilities);
  return { ...requirement, preferences: { ...preferences, evaluators } };
}
