/** Tells which types are types of actors. Only a handler knows that, so the fleet learns it when an actor of the type has run. */
import { kindOf } from '../../../domain/base/task-kind.ts';
import type { Catalog } from './catalog.ts';
import { oldestIn } from './run-index.ts';

/** Whether an actor of the type is suspended. */
export function hasActors(catalog: Catalog, type: string): boolean {
  return [...catalog.runs.lanesOf(type)].some(
    (lane) => lane.states.length === 0 && kindOf(catalog.taskAt(oldestIn(lane).ordinal)) === 'actor',
  );
}

/** The counts of calls also tell of a type whose actors are all busy or gone. */
export function isTypeOfActors(catalog: Catalog, type: string): boolean {
  for (const counts of catalog.state.methodCounts.values()) if (counts.type === type) return true;
  return hasActors(catalog, type);
}
