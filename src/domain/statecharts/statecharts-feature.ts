/** How the events of statechart shapes are applied and checked. */
import type { Feature } from '../base/feature.ts';
import type { FleetState } from '../base/state.ts';
import { CHART_TYPES_MAX, chartBytes, withVersion } from './statecharts-model.ts';

function remove({ statecharts, bytes }: FleetState, type: string): void {
  bytes.kept -= chartBytes(statecharts.get(type));
  statecharts.delete(type);
}

export const statechartsFeature: Feature<'statecharts'> = {
  apply: {
    'statechart.stored': (state, { type: _, id, ...chart }) => {
      const record = withVersion(id, state.statecharts.get(id), chart, state.at);
      remove(state, id);
      state.statecharts.set(id, record);
      state.bytes.kept += chartBytes(record);
    },
    'statechart.dropped': (state, { id }) => remove(state, id),
  },
  checkState: ({ statecharts }, check) => {
    check(statecharts.size <= CHART_TYPES_MAX, 'there are too many statecharts');
  },
  checkHistory: {
    'statechart.stored': ({ statecharts }, { id, digest }) =>
      statecharts.get(id)?.versions.some((each) => each.digest === digest) === true
        ? `the statechart of ${id} is stored twice`
        : null,
  },
};
