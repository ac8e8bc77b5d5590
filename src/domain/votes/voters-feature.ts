/** How the events of voters are applied, timed and checked. */
import { present } from '../../lib/assert.ts';
import type { Feature, TimerSource } from '../base/feature.ts';
import type { AgentId } from '../base/ids.ts';
import { dropPlace } from './kept-places.ts';
import { PLACE_KEPT_MS } from './voters-model.ts';

const idOf = ({ id }: { readonly id: AgentId }): AgentId => id;

/** Voters may have been stopped for a restore, so no place lapses during the hold. */
const lapses: TimerSource = {
  name: 'voter.lapse',
  ids: ({ keptPlaces }) => keptPlaces.keys(),
  changedBy: {
    'voter.joined': idOf,
    'voter.left': idOf,
    'voter.dropped': idOf,
    'fleet.held': 'all',
    'work.resumed': 'all',
  },
  dueAt: ({ keptPlaces, hold }, id: AgentId) => {
    const place = keptPlaces.get(id);
    return place === undefined || hold !== null ? null : place.since + PLACE_KEPT_MS;
  },
  fire: dropPlace,
};

export const votersFeature: Feature<'voters'> = {
  apply: {
    'voter.joined': ({ voters, keptPlaces, at }, { id }) => {
      voters.set(id, { id, since: at, isExtra: !keptPlaces.delete(id) });
    },
    'voter.left': ({ voters, keptPlaces, members, at }, { id }) => {
      const { priority, capabilities } = present(members.get(id), 'member ', id).profile;
      voters.delete(id);
      keptPlaces.set(id, { id, since: at, priority, capabilities });
    },
    'voter.dropped': ({ voters, keptPlaces }, { id, successor }) => {
      voters.delete(id);
      keptPlaces.delete(id);
      if (successor !== undefined)
        voters.set(successor, { ...present(voters.get(successor), 'voter ', successor), isExtra: false });
    },
  },
  timers: [lapses],
  checkState: ({ voters, keptPlaces, members }, check) => {
    for (const id of voters.keys())
      check(members.has(id) && !keptPlaces.has(id), `voter ${id} has gone, or has a kept place`);
  },
};
