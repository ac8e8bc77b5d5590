/** Tells which types are types of actors. For a type that no agent has announced, the fleet learns that when an actor has run. */
import { kindOf } from '../../../domain/base/task-kind.ts';
import { coldGroupsOf } from '../../../domain/census/census.ts';
import type { Catalog } from './catalog.ts';
import { oldestIn } from './run-index.ts';
import { kindOfType } from '../../../domain/types/announced-kinds.ts';

/** Whether an actor of the type is suspended. */
function hasActors(catalog: Catalog, type: string): boolean {
  if (coldGroupsOf(catalog.state, type).some(({ shape }) => shape.hasActorState === true)) return true;
  return [...catalog.runs.lanesOf(type)].some(
    (lane) => lane.states.length === 0 && kindOf(catalog.taskAt(oldestIn(lane).ordinal)) === 'actor',
  );
}

export function isTypeOfActors(catalog: Catalog, type: string): boolean {
  const kind = kindOfType(catalog.state, type);
  if (kind !== undefined) return kind === 'actor';
  // The counts of calls also tell of a type whose actors are all busy or gone.
  for (const counts of catalog.state.methodCounts.values()) if (counts.type === type) return true;
  return hasActors(catalog, type);
}
