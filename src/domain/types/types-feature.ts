/** How the events of announced types are applied and checked. */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { Feature, InvariantCheck } from '../base/feature.ts';
import type { FleetState } from '../base/state.ts';
import { findAnnouncement, hasHolders, heldTypesOf } from './known-types.ts';

export const typesFeature: Feature<'types'> = {
  apply: {
    'type.announced': ({ types }, { type: _, id, ...announcement }) => {
      const held = { ...announcement, holders: 0, inService: 0 };
      types.set(id, { type: id, announcements: [held, ...(types.get(id)?.announcements ?? [])] });
    },
    'type.removed': ({ types }, { id }) => void types.delete(id),
  },
  checkState: checkTypes,
  checkChanges: (state, check, { events }) => {
    if (events.some(({ type }) => type.startsWith('member.') || type.startsWith('type.')))
      checkTypes(state, check);
  },
  checkHistory: {
    'type.announced': (state, { id, digest }) =>
      findAnnouncement(state, { type: id, digest }) === undefined ? null : `type ${id} is announced twice`,
    'type.removed': ({ types }, { id }) => {
      const known = types.get(id);
      return known === undefined || hasHolders(known)
        ? `type ${id} is removed, but is unknown or has agents`
        : null;
    },
  },
};

function checkTypes(state: FleetState, check: InvariantCheck): void {
  const counts = new Map<unknown, { holders: number; inService: number }>();
  for (const member of state.members.values()) {
    const { digests = [], isInService = false } = heldTypesOf(member) ?? {};
    for (const each of digests) {
      const held = findAnnouncement(state, each);
      check(held !== undefined, `the announcement of ${each.type} by ${member.id} is not stored`);
      const counted = getOrMake(counts, held, () => ({ holders: 0, inService: 0 }));
      counted.holders += 1;
      counted.inService += Number(isInService);
    }
  }
  for (const { type, announcements } of state.types.values()) {
    const current = announcements.at(-1);
    for (const each of announcements) {
      const { holders = 0, inService = 0 } = counts.get(each) ?? {};
      check(each.holders === holders && each.inService === inService, `type ${type}: agents are miscounted`);
      check(
        inService === 0 ||
          (current !== undefined &&
            current.inService > 0 &&
            current.definition.version >= each.definition.version),
        `type ${type}: its current announcement is not the highest in service`,
      );
    }
  }
}
