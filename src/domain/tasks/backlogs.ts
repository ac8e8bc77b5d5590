/** Finds the messages that are delayed for a recipient. `src/domain/messages/` adds and releases them. */
import type { Address } from '../base/request-fields.ts';
import type { FleetState } from '../base/state.ts';
import { firstIdOf, latestOf } from '../workflows/chains.ts';
import { nameKeyOf } from '../workflows/names.ts';

/** The same for every address of one recipient, so that messages by id and by name stay in order. */
export function backlogKeyOf(state: FleetState, to: Address): string {
  if (!('id' in to)) return nameKeyOf(to.type, to.name);
  const spec = latestOf(state, to.id)?.spec;
  const name = spec?.options?.name;
  return spec === undefined || name === undefined ? firstIdOf(state, to.id) : nameKeyOf(spec.type, name);
}

export function backlogAt(state: FleetState, to: Address): ReturnType<FleetState['backlogs']['get']> {
  return state.backlogs.size === 0 ? undefined : state.backlogs.get(backlogKeyOf(state, to));
}
