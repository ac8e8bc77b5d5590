/** How outages are applied and checked. */
import type { Feature } from '../base/feature.ts';
import { endOfOutage, INCIDENTS_MAX } from './incidents-model.ts';

export const incidentsFeature: Feature<'incidents'> = {
  apply: {
    'broker.recovered': (state, { type: _, ...outage }) => {
      const { sequence, at } = state;
      state.outages = [...state.outages.slice(1 - INCIDENTS_MAX), { sequence, at, ...outage }];
    },
  },
  checkState: ({ outages }, check) => {
    for (const outage of outages)
      check(endOfOutage(outage) <= outage.at, `the outage of entry ${outage.sequence} ends in the future`);
  },
  checkHistory: {
    'broker.recovered': ({ outages }, { since }) => {
      const last = outages.at(-1);
      return last !== undefined && since < endOfOutage(last) ? 'an outage is recorded twice' : null;
    },
  },
};
