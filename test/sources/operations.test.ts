/** What an operator sees of a source and can do to it, in the simulation. */
import { expect, test } from 'vitest';
import { defineActor, defineSource } from '../../src/index.ts';
import { MINUTE, stage } from '../simulation/support/workflow-stage.ts';

const meter = defineActor('meter', {
  state: () => ({ numbers: [] }),
  methods: { add: ({ state }, number) => void state.numbers.push(number) },
});
const route = ({ json }) => [
  { to: { type: meter, name: 'kitchen' }, message: { type: 'add', argument: json() } },
];
const readings = defineSource('readings', { stream: 'METERS', subjects: ['meters.*'], route });

async function site(...first) {
  const simulation = await stage([readings.handle(), meter.handle()]);
  const { fleet, stream, pass } = simulation;
  const publish = async (...values) => {
    for (const value of values) stream('METERS').publish('meters.kitchen', value);
    await pass(20_000);
  };
  await publish(...first);
  const view = async () => (await fleet.status()).sources[0];
  return {
    ...simulation,
    publish,
    view,
    numbers: async () => (await fleet.actor(meter, 'kitchen').state()).numbers,
    reasons: async () => (await fleet.status()).reasons,
    explained: async () => (await fleet.explain((await view()).task)).text,
  };
}

test('a fleet without sources has no such field', async () => {
  expect(await (await stage([])).fleet.status()).not.toHaveProperty('sources');
});

test('the status and the explanation have the position, the lag and the refusals', async () => {
  const { view, explained } = await site(1, '{', 3);
  expect(await view()).toEqual({
    name: 'readings',
    stream: 'METERS',
    state: 'reading',
    position: 3,
    lag: 0,
    refused: 1,
    refusedType: 'readings:refused',
    agent: 'ada',
    task: expect.any(String),
  });
  expect(await explained()).toBe(
    'is the source `readings` on ada: reading, at sequence 3 of METERS, caught up, 1 refused',
  );
});

test('the status gives the type of the refused messages of a source with a long name', async () => {
  const { fleet, stream, pass } = await stage([
    defineSource('r'.repeat(60), { stream: 'METERS', route }).handle(),
  ]);
  stream('METERS').publish('meters.kitchen', '{');
  await pass(20_000);
  const [{ refusedType }] = (await fleet.status()).sources;
  expect(await fleet.tasks({ type: refusedType })).toMatchObject({ total: 1 });
});

test.each([
  ['type:readings', 'type:readings'],
  ['*', "'*'"],
])('the pause of %s keeps the position, counts matching messages and is healthy', async (name, quoted) => {
  const { fleet, stream, publish, view, explained, reasons, numbers } = await site(1);
  await fleet.pause(name);
  await publish(2);
  stream('METERS').publish('other', 0);
  await publish(3);
  expect(await view()).toMatchObject({ state: 'paused', position: 1, lag: 2 });
  expect(await explained()).toContain(`2 messages behind. To continue: run \`conclave resume ${quoted}\``);
  expect(await reasons()).toEqual([]);
  await fleet.resume(name);
  expect(await view()).toMatchObject({ state: 'reading' });
  await publish();
  expect(await numbers()).toEqual([1, 2, 3]);
});

test('a missing stream degrades the health until it is created', async () => {
  const { publish, view, reasons } = await site();
  expect(await view()).toMatchObject({ stream: 'METERS', state: 'waiting', position: null, lag: null });
  expect(await reasons()).toEqual([
    expect.stringMatching(/^source `readings` is waiting: .*METERS.*on ada.*To fix: create the stream/),
  ]);
  await publish(1);
  expect(await reasons()).toEqual([]);
});

test('a replaced stream degrades the health until the suggested seek', async () => {
  const { fleet, stream, publish, view, reasons, explained, numbers } = await site(1, 2);
  stream('METERS').delete();
  await publish(3);
  expect(await view()).toMatchObject({ state: 'stopped', position: 2, lag: null, agent: null });
  for (const text of [(await reasons()).join(), await explained()])
    expect(text).toContain('`conclave source seek readings first`');
  await fleet.seekSource(readings, 'first');
  await publish();
  expect([await numbers(), await reasons()]).toEqual([[1, 2, 3], []]);
});

test('a full backlog names its recipient, unless it is brief', async () => {
  const { fleet, stream, pass, view, reasons } = await site(1);
  await fleet.pause('type:meter');
  for (let i = 0; i < 200; i += 1) stream('METERS').publish('meters.kitchen', ['x'.repeat(30_000)]);
  await pass(10_000);
  expect(await view()).toMatchObject({ state: 'reading' });
  await pass(20_000);
  const { state, position, lag } = await view();
  expect([state, position + lag]).toEqual(['waiting', 201]);
  expect(await reasons()).toContainEqual(expect.stringMatching(/^source `readings` is waiting: .*kitchen/));
});

test('a cancelled source is reported until an agent joins', async () => {
  const { fleet, publish, view, reasons, worker, numbers } = await site(1);
  await fleet.cancel((await view()).task);
  await publish(2);
  expect(await reasons()).toEqual([expect.stringContaining('has stopped: its task was cancelled')]);
  await worker('bob');
  await publish();
  expect([await numbers(), await reasons()]).toEqual([[1, 2], []]);
});

test('a source that no agent has is reported until it is removed', async () => {
  const { fleet, agentOf, pass, view, reasons, explained } = await site(1);
  await agentOf('ada').leave();
  await pass(MINUTE);
  expect(await view()).toMatchObject({ state: 'unassigned', position: 1, lag: null, agent: null });
  expect(await explained()).toMatch(
    /unassigned, at sequence 1 of METERS\. It .*handle.*source remove readings/,
  );
  expect((await reasons()).join()).toContain('readings');
  expect(await fleet.removeSource('readings')).toEqual({});
  expect(await reasons()).toEqual([]);
});

test.each([
  ['first', [1, 2, 1, 2, 3, 4, 5]],
  [2, [1, 2, 2, 3, 4, 5]],
  [4, [1, 2, 4, 5]],
  ['new', [1, 2, 5]],
])('a seek to %s during a pause applies afterwards', async (to, expected) => {
  const { fleet, publish, numbers, pass } = await site(1, 2);
  await fleet.pause('type:readings');
  await publish(3, 4);
  await fleet.seekSource('readings', to);
  await pass(5_000);
  await publish(5);
  await fleet.resume('type:readings');
  await publish();
  expect(await numbers()).toEqual(expected);
});

test('bad input names its field, and changes nothing', async () => {
  const { fleet, view } = await site(1);
  const before = await view();
  const invalid = (field) => ({ code: 'INVALID', fields: [{ field }] });
  for (const to of [0, -1, 1.5, NaN, 2 ** 53, '2', 'last', undefined])
    await expect(fleet.seekSource('readings', to)).rejects.toMatchObject(invalid('to'));
  for (const source of ['a b', 7, undefined]) {
    await expect(fleet.seekSource(source, 1)).rejects.toMatchObject(invalid('source'));
    await expect(fleet.removeSource(source)).rejects.toMatchObject(invalid('source'));
  }
  await expect(fleet.seekSource('readings', 1, { forget: true })).rejects.toMatchObject(invalid('forget'));
  await expect(fleet.removeSource('reading')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  expect(await view()).toEqual(before);
});
