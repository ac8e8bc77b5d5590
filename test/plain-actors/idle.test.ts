/** The end of an idle actor, and `expiresMs` for one that has a state. */
import { describe, expect, test } from 'vitest';
import { Timers } from '../../src/domain/fleet/timers.ts';
import { defaultSettings } from '../../src/index.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { outcomesOf, times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND, throughPages } from '../simulation/support/value-fleet.ts';

const idleMs = 100 * SECOND;
const cold = { coldAfterMs: SECOND, warmBytes: 1, cacheBytesMax: 1 };
const methods = {
  stall: ({ sleep }, ms) => sleep('rest', ms),
  spoil: ({ step }) => step('pay', () => 1).then(Symbol),
  refuse: () => Promise.reject(new Error('no')),
};

async function idleFleet({ definition = { idleMs }, ...options } = {}) {
  const warnings = [];
  const log = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  const all = await actorFleet(methods, { definition, log, ...options });
  const countAfter = (ms: number) => all.pass(ms).then(async () => (await all.one.state()).count);
  return { ...all, countAfter, warnings };
}

describe.each([
  ['resident', {}],
  ['cold', cold],
])('a %s actor', (_, settings) => {
  test('ends idleMs after its last call, also a rejected one, across an election', async () => {
    const { one, fleet, countAfter } = await idleFleet({ settings, ids: ['ada', 'bob'] });
    const counts = [];
    await one.call('add', 5);
    const subscription = one.subscribe(({ count }) => counts.push(count));
    const task = await one.current();
    expect(await countAfter(idleMs - SECOND)).toBe(5);
    await outcomesOf([one.call('refuse')]);
    expect(await countAfter(10 * SECOND)).toBe(5);
    expect((await fleet.explain(task.id)).text).toMatch(/without a call, it ends in .* \(idleMs\)/);
    await fleet.elect();
    expect([await countAfter(idleMs - 15 * SECOND), await countAfter(6 * SECOND)]).toEqual([5, 0]);
    expect([await task.result(), (await fleet.status()).health, counts]).toEqual([null, 'healthy', [5, 0]]);
    subscription.unsubscribe();
    expect(await one.call('add')).toBe(1);
  });

  test('is not idle while it has a reminder, and counts anew when that is cancelled', async () => {
    const { one, countAfter } = await idleFleet({ settings });
    await one.call('add');
    await countAfter(idleMs - 10 * SECOND);
    await one.send('add', 1, { delayMs: 60 * MINUTE, reminder: 'later' });
    expect(await countAfter(2 * idleMs)).toBe(1);
    await one.cancelReminder('later');
    expect([await countAfter(idleMs - SECOND), await countAfter(2 * SECOND)]).toEqual([1, 0]);
  });
});

test.each([
  ['a method waits', (one) => one.send('stall', 2 * idleMs), () => undefined],
  [
    'a call waits for an agent',
    (one, fleet) => fleet.pause('type:counter').then(() => one.send('add', 0)),
    (_, fleet) => fleet.resume('type:counter'),
  ],
  [
    'it has failed',
    (one) => one.send('spoil'),
    async (one, fleet) => fleet.retry((await one.current()).id, { skip: true }),
  ],
])('the time does not count while %s', async (_, hold, release) => {
  const { one, fleet, countAfter } = await idleFleet();
  await one.call('add');
  await hold(one, fleet);
  expect(await countAfter(2 * idleMs)).toBe(1);
  await release(one, fleet);
  expect([await countAfter(idleMs - 5 * SECOND), await countAfter(10 * SECOND)]).toEqual([1, 0]);
});

test('a call that races with the end runs on the old state or on a new one', async () => {
  const { fleet, counter, sleep, settled } = await idleFleet({ definition: { idleMs: SECOND }, slots: 50 });
  const race = async (i: number) => {
    const actor = fleet.actor(counter, `n${i}`);
    await actor.call('add');
    await sleep(SECOND - 30 + i / 2);
    return await actor.call('add');
  };
  expect(new Set(await settled(Promise.all(times(100).map(race))))).toEqual(new Set([1, 2]));
});

test('it holds for an actor that a caller without its code has created', async () => {
  const { ask, countAfter } = await idleFleet();
  await ask('api.send', {
    type: 'counter',
    name: 'one',
    message: { type: 'add' },
    orStart: { payload: null },
  });
  expect([await countAfter(idleMs - SECOND), await countAfter(2 * SECOND)]).toEqual([1, 0]);
});

test('code without idleMs keeps an actor from its next call on', async () => {
  const { one, join, fleet, countAfter } = await idleFleet();
  await one.call('add');
  await join('bob', { tasks: [counterWith().handle()] });
  await fleet.drain('ada');
  await one.call('add');
  expect(await countAfter(2 * idleMs)).toBe(2);
});

test('a bad idleMs is refused', () => {
  for (const bad of [0, -1, Infinity, '5'])
    expect(() => counterWith({}, { idleMs: bad })).toThrow('idleMs must be a number of milliseconds');
});

describe('expiresMs', () => {
  /** Only a start by name can give an actor the option. */
  const start = (fleet, name, type, argument) =>
    fleet
      .named('counter', name)
      .send({ type, argument }, { orStart: null, startOptions: { expiresMs: 10 * SECOND } });
  const definition = {};

  test('does not apply to an actor that has a state, and warns once', async () => {
    const { two, fleet, countAfter, warnings } = await idleFleet({ definition, settings: cold });
    await Promise.all([
      start(fleet, 'one', 'stall', 30 * SECOND),
      start(fleet, 'one', 'add'),
      start(fleet, 'two', 'add'),
    ]);
    expect([await countAfter(MINUTE), await two.call('add')]).toEqual([1, 2]);
    expect(warnings.filter((text) => text.startsWith('expiresMs does not apply'))).toHaveLength(1);
  });

  test('as the timer of a compressed actor, which a snapshot of format 5 has, gives way to that of its wait', async () => {
    const { fleet, pass, state } = await idleFleet({ definition, settings: cold });
    const { id } = await start(fleet, 'one', 'stall', 60 * MINUTE);
    await pass(20 * SECOND);
    state.tasks.compress();
    const loaded = throughPages(state);
    const head = loaded.tasks.head(id);
    Object.assign(head, { shape: { ...head.shape, timer: 'task.expiry' } });
    const timers = new Timers(loaded, defaultSettings);
    expect(times(2).map(() => timers.takeDue(head.timerAt)?.kind)).toEqual(['task.expiry', 'task.due']);
  });

  test('still fails one that no agent has taken', async () => {
    const { fleet, pass, stored } = await idleFleet({ definition });
    await fleet.pause('type:counter');
    await start(fleet, 'one', 'add');
    await pass(20 * SECOND);
    expect((await stored()).error.code).toBe('EXPIRED');
  });
});
