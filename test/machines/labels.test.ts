/** What drawings need from the charts: a label for everything, and the link from the coordinator to the task chart. */
import { expect, test } from 'vitest';
import { charts, ownChartOf } from '../../src/cli/charts/own-chart.ts';
import { statesIn } from '../../src/lib/chart-graph.ts';

test.each(Object.entries(charts))(
  'every state, event and guard of %s has a label in actors/labels.ts',
  (_, machine) => {
    const { states, regions, labels } = ownChartOf(machine);
    const all = statesIn({ states: [...states, ...regions] });
    const edges = all.flatMap((state) => state.edges);
    const unlabelled = [
      ...all.map(({ id }) => id).filter((id) => !labels?.states?.[id]),
      ...edges.map(({ on }) => on).filter((on) => !labels?.events?.[on]),
      ...edges.flatMap(({ guard }) => guard ?? []).filter((guard) => !labels?.guards?.[guard]),
    ];
    expect(unlabelled).toEqual([]);
  },
);

test('the task chart is the child of the leading state', () => {
  const parents = statesIn(ownChartOf(charts.coordinator)).filter(({ actors }) => actors !== undefined);
  expect(parents).toMatchObject([{ id: 'term.leading', actors: [{ kind: 'chart', type: 'task' }] }]);
});

test('the agent keeps its released top-level states, and its regions are separate', () => {
  const { initial, states, regions } = ownChartOf(charts.agent);
  expect(initial).toBe('online');
  expect(states.map(({ id }) => id)).toEqual(['online', 'offline', 'leaving', 'left']);
  expect(regions.map(({ id }) => id)).toEqual(['heartbeat', 'voting']);
  expect(JSON.stringify(states)).not.toContain('lifecycle');
});
