/** Keeps a task from the code that did not know its stored state, for as long as an agent with other code is present. */
import { codeIn } from '../versions/versions.ts';
import { canTake, type PresentAbility } from './ability.ts';
import type { Requirement } from './pending-task.ts';

const none: ReadonlySet<string> = new Set();

/** The codes, as `codeIn` gives them, of the agents that have declined the task. Empty if no other code could take it. */
export function codesToAvoid(
  requirement: Requirement,
  abilities: readonly PresentAbility[],
): ReadonlySet<string> {
  const { type, decliners } = requirement;
  if (decliners === undefined) return none;
  const declined = abilities.filter(({ incarnations }) => decliners.some((each) => incarnations.has(each)));
  const codes = new Set(declined.map(({ versions }) => codeIn(versions, type)));
  const hasOther = abilities.some(
    (each) => !codes.has(codeIn(each.versions, type)) && canTake(each, requirement),
  );
  return hasOther ? codes : none;
}
