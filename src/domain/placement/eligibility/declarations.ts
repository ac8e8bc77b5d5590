/** Keeps a task from the agents whose code would skip what other agents declare for its type. */
import type { FleetState } from '../../base/state.ts';
import type { PresentAbility } from './ability.ts';
import type { Requirement } from './requirement.ts';
import { announcesOneOf, canTake } from './rules.ts';

/** The announcements that declare an approval, if one is in service and the task would be asked. The task waits for their agents. */
export function askersOf(
  { types }: FleetState,
  { type, skipsApproval }: Requirement,
): readonly string[] | null {
  const announcements = skipsApproval === true ? undefined : types.get(type)?.announcements;
  if (announcements?.some((each) => each.inService > 0 && each.definition.hasApproval === true) !== true)
    return null;
  return announcements
    .filter(({ definition }) => definition.hasApproval === true)
    .map(({ digest }) => digest);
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
