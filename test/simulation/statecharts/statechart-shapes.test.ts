/** The ledger keeps one shape for each version of a statechart, and counts instances by state. */
import { expect, test } from 'vitest';
import { CHART_VERSIONS_MAX, SHAPE_BYTES_MAX } from '../../../src/domain/statecharts/statecharts-model.ts';
import { chartOf } from '../../../src/lib/chart-graph.ts';
import type { Changes } from '../../../src/wire/messages/workflows.ts';
import { orderMachine } from '../../support/sample-machines.ts';
import { waitingFleet, type Waiter } from '../support/waiting-fleet.ts';

const graph = chartOf(orderMachine);
const shape = JSON.stringify(graph);

/** Stores its payload as its changes, and returns the digests that it was told of. */
const store: Waiter = (attempt, { payload }) => {
  attempt.completeWith(payload as Changes);
  return attempt.charts;
};

async function storing(settings = {}) {
  const simulation = await waitingFleet({ order: store, other: store }, { settings });
  const run = async (chart: Changes['chart'], type = 'order'): Promise<unknown> =>
    (await simulation.fleet.submit({ type, payload: { chart } })).result();
  const shown = async (version?: number, type = 'order') =>
    (await simulation.fleet.statecharts({ type, version }))[0];
  return { ...simulation, run, shown };
}

test('a shape is stored once, survives the leader, and is then announced with each assignment of its type', async () => {
  const { run, shown, events, killLeader } = await storing();
  expect(await shown()).toBeUndefined();
  expect(await run({ version: 1, digest: 'a', shape })).toEqual([]);
  await killLeader();
  expect(await run({ version: 1, digest: 'a', shape })).toEqual(['a']);
  expect(await run({ version: 1, digest: 'a', shape }, 'other')).toEqual([]);
  expect(events('statechart.stored').map(({ id }) => id)).toEqual(['order', 'other']);
  expect(await shown()).toMatchObject({
    type: 'order',
    version: 1,
    versions: [1],
    shape: graph,
    completed: 2,
  });
});

test('two shapes of one version do not replace each other more than once a minute', async () => {
  const { run, shown, events, pass } = await storing();
  for (const digest of ['a', 'b', 'a', 'b', 'a']) await run({ version: 1, digest, shape });
  expect(events('statechart.stored').map(({ digest }) => digest)).toEqual(['a', 'b']);
  await pass(61_000);
  expect(await run({ version: 1, digest: 'a', shape })).toEqual(['b']);
  expect(await shown()).toMatchObject({ digest: 'a', versions: [1] });
});

test('the latest versions are kept, and the highest is shown by default', async () => {
  const { run, shown } = await storing();
  for (let version = 1; version <= CHART_VERSIONS_MAX + 1; version += 1)
    await run({ version, digest: `d${version}`, shape });
  expect(await shown(3)).toMatchObject({ version: 3, digest: 'd3' });
  expect(await shown(1)).toMatchObject({ version: 9, versions: [2, 3, 4, 5, 6, 7, 8, 9] });
});

test.each([
  ['not JSON', '{'],
  ['not a chart', '[1]'],
  ['a state without its fields', JSON.stringify({ ...graph, states: [{ id: 'a' }] })],
  ['two states with one id', JSON.stringify({ ...graph, states: [...graph.states, ...graph.states] })],
  ['a chart whose child is no chart', JSON.stringify({ ...graph, children: [{ src: 'a', chart: 1 }] })],
  ['too large', shape + ' '.repeat(SHAPE_BYTES_MAX)],
])('a shape that is %s fails no task, is not shown, and is not asked for again', async (_, text) => {
  const { run, shown } = await storing();
  await run({ version: 1, digest: 'a', shape: text });
  expect(await shown()).toMatchObject({ shape: null });
  expect(await run({ version: 1, digest: 'a' })).toEqual(['a']);
});

test('shapes use a bounded share of the kept bytes, and those of types without tasks are evicted first', async () => {
  const { run, shown, pass } = await storing({
    keptBytesMax: 2_000_000,
    entryBytesMax: 160_000,
    payloadBytesMax: 70_000,
    endedTasksMs: 60_000,
  });
  const large = shape.padEnd(60_000);
  await run({ version: 1, digest: 'a', shape: large });
  await run({ version: 1, digest: 'a', shape: large }, 'other');
  expect([(await shown())?.shape, (await shown(1, 'other'))?.shape]).toEqual([graph, null]);
  await pass(300_000);
  await run({ version: 2, digest: 'b', shape: large }, 'other');
  expect([await shown(), (await shown(2, 'other'))?.shape]).toEqual([undefined, graph]);
});

test('an instance counts once in each active state and its ancestors, until it moves or is cancelled', async () => {
  const { fleet, pass, killLeader } = await waitingFleet({
    order: async (attempt, { payload }) => {
      const [message] = attempt.messages;
      const states = (message?.kind === 'sent' ? message.data : payload) as string[];
      const changes = { states, chart: { version: 1, digest: 'a', shape } };
      if (states[0] !== 'closed' && states[0] !== 'broken') await attempt.suspend(changes, {});
      await attempt.commit(changes);
      if (states[0] === 'broken') throw new Error('broken');
    },
  });
  const counts = async (): Promise<string[] | undefined> => {
    await pass(1_000);
    const [chart] = await fleet.statecharts({ type: 'order' });
    return chart?.states?.map(
      ({ state, open, failed, completed }) => `${state} ${open}/${failed}/${completed}`,
    );
  };
  const submit = (...payload: string[]) => fleet.submit({ type: 'order', payload, maxRetries: 0 });
  const [first, second] = [
    await submit('p.a.x', 'p.b'),
    await submit('p.a.y', 'p.b'),
    await submit('broken'),
  ];
  expect(await counts()).toEqual([
    'broken 0/1/0',
    'p 2/0/0',
    'p.a 2/0/0',
    'p.a.x 1/0/0',
    'p.a.y 1/0/0',
    'p.b 2/0/0',
  ]);
  await first.send(['closed']);
  await second.cancel();
  expect(await counts()).toEqual(['broken 0/1/0', 'closed 0/0/1']);
  await killLeader();
  expect(await counts()).toEqual(['broken 0/1/0', 'closed 0/0/1']);
  expect(await fleet.statecharts()).toMatchObject([{ type: 'order', open: 0, failed: 1, completed: 1 }]);
});
