/** Keeps a task from the agents whose code would skip what other agents declare for its type. */
import type { FleetState } from '../../base/state.ts';
import type { PresentAbility } from './ability.ts';
import type { Requirement } from './requirement.ts';
import { announcesOneOf, canTake } from './rules.ts';

/**
 * Adds `askers` if an agent in service declares an approval and the task would be asked, and otherwise returns the same object. Unlike a
 * preference, this can leave the task without an agent, so whoever asks what the fleet lacks must call it.
 */
export function withAskers({ types }: FleetState, requirement: Requirement): Requirement {
  const announcements =
    requirement.skipsApproval === true ? undefined : types.get(requirement.type)?.announcements;
  if (announcements?.some((each) => each.inService > 0 && each.definition.hasApproval === true) !== true)
    return requirement;
  const asking = announcements.filter(({ definition }) => definition.hasApproval === true);
  return { ...requirement, askers: asking.map(({ digest }) => digest) };
}

/**
 * The announcements of the highest version in service that have defaults, if the task needs those and one of their agents can take it.
 * Otherwise any agent gets the task, and applies the defaults that it has.
 */
export function evaluatorsOf(
  { types }: FleetState,
  requirement: Requirement,
  abilities: () => readonly PresentAbility[],
): readonly string[] | null {
  const { type, needsDefaults } = requirement;
  const announcements = needsDefaults === true ? types.get(type)?.announcements : undefined;
  const current = announcements?.at(-1)?.definition;
  if (announcements === undefined || current?.defaults === undefined) return null;
  const digests = announcements
    .filter(({ definition }) => definition.version === current.version && definition.defaults !== undefined)
    .map(({ digest }) => digest);
  return abilities().some((each) => announcesOneOf(each, type, digests) && canTake(each, requirement))
    ? digests
    : null;
}
