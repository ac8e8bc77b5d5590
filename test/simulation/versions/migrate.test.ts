/** `migrate` brings idle actors and instances up to date, and does nothing else to them. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { eagerlyCold } from '../../archive/support/eager.ts';
import { actorFleet, counterWith } from '../support/actor-fleet.ts';
import { MINUTE, SECOND, valueFleet } from '../support/value-fleet.ts';

const type = 'counter';
const index = { count: ({ count }) => count };
const inCents = { version: 2, migrate: ({ count }) => ({ count: 100 * count }) };
const cold = { coldAfterMs: SECOND, warmBytes: 1 };
const slow = ({ sleep }) => sleep('rest', 10 * MINUTE);

async function counters(size, options = {}) {
  const all = await actorFleet({ slow }, { skipsIdleTime: true, ...options });
  const actors = Array.from({ length: size }, (_, i) => all.fleet.actor(all.counter, `a${i}`));
  for (const [i, each] of actors.entries()) await each.call('add', i);
  const deploy = async (definition) => {
    all.hostOf('ada').crash();
    await all.join('ada', { tasks: [counterWith({ slow }, definition).handle()] });
  };
  return { ...all, actors, deploy };
}

test.each([cold, eagerlyCold])(
  'with %o, it migrates cold actors without a call, and leaves one that is in a call',
  async (settings) => {
    const { fleet, actors, deploy, pass, state, events } = await counters(8, { settings });
    await actors[0].send('slow');
    await pass(MINUTE);
    expect(events('segments.written').length + state.coldTasks).toBeGreaterThan(0);
    await deploy({ ...inCents, index });
    const sent = events('task.messaged').length;
    expect(await fleet.migrate(type, { dryRun: true })).toEqual({ count: 0, failed: [], remaining: 8 });
    const counts = [];
    const onProgress = ({ count }) => counts.push(count);
    expect(await fleet.migrate(type, { onProgress })).toEqual({ count: 7, failed: [], remaining: 1 });
    expect(new Set(counts)).toEqual(new Set([0, 4, 7]));
    expect(await fleet.countTasks({ type, where: { count: { gte: 500 } } })).toEqual({
      total: 3,
      unindexed: 1,
    });
    expect(events('task.messaged')).toHaveLength(sent);
    await pass(10 * MINUTE);
    expect(await fleet.migrate(type)).toEqual({ count: 0, failed: [], remaining: 0 });
  },
);

test.each([
  ['a new index in the same version', { index }, 1],
  ['a new version without an index', inCents, 100],
])('it applies %s', async (_, definition, count) => {
  const { fleet, actors, deploy, pass } = await counters(2, { settings: eagerlyCold });
  await pass(MINUTE);
  await deploy(definition);
  expect(await fleet.migrate(type)).toEqual({ count: 2, failed: [], remaining: 0 });
  expect(await actors[1].state()).toEqual({ count });
});

test('it is no call for idleMs and enteredBefore', async () => {
  const idleMs = 10 * MINUTE;
  const { fleet, actors, deploy, pass } = await counters(2, { definition: { idleMs } });
  await pass(6 * MINUTE);
  await deploy({ ...inCents, idleMs });
  await fleet.migrate(type);
  expect((await fleet.countTasks({ type, enteredBefore: '5m' })).total).toBe(2);
  await actors[1].call('add');
  await pass(5 * MINUTE);
  expect((await fleet.tasks({ type, status: 'open' })).tasks.map(({ name }) => name)).toEqual(['a1']);
});

test('a call that shares the attempt of a migration restarts the idle time', async () => {
  const idleMs = 10 * MINUTE;
  const { fleet, actors, deploy, pass } = await counters(1, { definition: { idleMs } });
  await pass(6 * MINUTE);
  await deploy({ ...inCents, idleMs });
  await fleet.pause('*');
  const waits = [];
  const migration = fleet.migrate(type, { onProgress: ({ waitsFor }) => waits.push(waitsFor) });
  await pass(5 * SECOND);
  const { id } = await actors[0].send('add');
  await fleet.resume('*');
  await migration;
  await pass(5 * MINUTE);
  expect([waits[0], await actors[0].state()]).toEqual([id, { count: 1 }]);
});

test('it stops after a batch in which migrate throws, and a second run goes on', async () => {
  const { fleet, actors, deploy } = await counters(4);
  const migrate = ({ count }) => (count === 0 ? JSON.parse('{') : { count });
  await deploy({ version: 2, migrate, index });
  const { id } = await actors[0].current();
  expect(await fleet.migrate(type)).toEqual({ count: 0, failed: [id], remaining: 4 });
  expect(await fleet.migrate(type)).toEqual({ count: 3, failed: [], remaining: 1 });
});

test('it renames the state of an instance without an action, and keeps its timer', async () => {
  const actions = [];
  const chartWith = (name) =>
    createMachine({
      initial: name,
      after: { [60 * MINUTE]: '.done' },
      states: { [name]: { entry: () => actions.push(name) }, done: { type: 'final' } },
    });
  const first = defineMachine('lamp', chartWith('lit'));
  const { fleet, pass, join, hostOf } = await valueFleet({
    machines: [first.handle()],
    settings: cold,
    skipsIdleTime: true,
  });
  const lamp = await fleet.submit(first, undefined, { name: 'hall' });
  await pass(MINUTE);
  const second = { version: 2, migrate: () => ({ value: 'on' }) };
  const indexed = { ...second, index: { isOn: (snapshot) => snapshot.matches('on') } };
  for (const [options, where] of [[second], [indexed, { isOn: true }]]) {
    hostOf('ada').crash();
    await join('ada', { tasks: [defineMachine('lamp', chartWith('on'), options).handle()] });
    expect(await fleet.migrate('lamp')).toEqual({ count: 1, failed: [], remaining: 0 });
    expect((await fleet.countTasks({ type: 'lamp', state: 'on', where })).total).toBe(1);
  }
  expect(actions).toEqual(['lit']);
  expect((await lamp.outcome()).status).toBe('completed');
});

test('it is refused for other kinds of task, beside an older agent, and in the previous format', async () => {
  const { fleet, join } = await counters(1);
  await expect(fleet.migrate('echo')).rejects.toMatchObject({ code: 'INVALID' });
  await expect(fleet.migrate('nothing')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await join('bob', { tasks: [counterWith({}, inCents).handle()] });
  await expect(fleet.migrate(type)).rejects.toMatchObject({ code: 'CONFLICT' });
  const older = await counters(1, { settings: { formatMax: FORMAT_FLOOR } });
  await older.deploy(inCents);
  await expect(older.fleet.migrate(type)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(older.events('task.woken').filter(({ cause }) => cause === 'migration')).toEqual([]);
});
