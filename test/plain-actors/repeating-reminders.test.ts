/** Reminders with `everyMs`. */
import { expect, test } from 'vitest';
import { fakeActor } from '../../src/simulation/index.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { outcomesOf, times } from '../simulation/support/request-fleet.ts';
import { MINUTE, SECOND, textOf } from '../simulation/support/value-fleet.ts';

const everyMs = 10 * SECOND;
const beat = { everyMs, reminder: 'beat' };
const methods = {
  arm: ({ reminders }, { name = 'add', ...options } = {}) => reminders.set(name, { everyMs, ...options }),
  disarm: ({ reminders }) => reminders.cancel('add'),
  stall: ({ sleep }, ms) => sleep('rest', ms),
  spoil: ({ step }) => step('pay', () => 1).then(Symbol),
  refuse: () => Promise.reject(new Error('503')),
};

async function repeatingFleet(more = {}, options = {}) {
  const all = await actorFleet({ ...methods, ...more }, options);
  /** When each call of this reminder was stored, in whole seconds since the first reminder was set. */
  const secondsOf = (name: string): number[] => {
    const start = all.entries.find(({ events }) => events.some(({ type }) => type === 'reminder.set')).at;
    return all.entries.flatMap(({ at, events }) =>
      events.flatMap(({ type, reminder }) =>
        type === 'task.messaged' && reminder === name ? Math.round((at - start) / SECOND) : [],
      ),
    );
  };
  return { ...all, secondsOf };
}

test.each([
  ['resident', {}],
  ['cold', { coldAfterMs: SECOND, warmBytes: 1, cacheBytesMax: 1 }],
])('a %s actor is called at each interval, across an election, until it cancels', async (_, settings) => {
  const { one, fleet, pass, secondsOf } = await repeatingFleet({}, { settings, ids: ['ada', 'bob'] });
  await one.call('arm', { delayMs: 3 * SECOND });
  await pass(15 * SECOND);
  await fleet.elect();
  await pass(20 * SECOND);
  await one.call('disarm');
  await pass(MINUTE);
  expect([secondsOf('add'), await one.state()]).toEqual([[3, 13, 23, 33], { count: 4 }]);
});

test('it repeats whatever its method throws, and keeps a large argument', async () => {
  const seen = [];
  const bill = ({ step }, text) => step('charge', () => Promise.reject(new Error(`${seen.push(text)}`)));
  const { one, pass, state } = await repeatingFleet({ bill });
  await one.send('bill', textOf(50_000), beat);
  await pass(55 * SECOND);
  expect(seen).toEqual(times(5).map(() => textOf(50_000)));
  expect(await one.cancelReminder('beat')).toBe(true);
  expect([state.backlogs.size, state.values.size]).toEqual([0, 0]);
});

test('times are skipped while its call runs, and other reminders pass it', async () => {
  const { one, pass, secondsOf } = await repeatingFleet();
  await one.send('stall', 25 * SECOND, beat);
  await one.send('add', 1, { delayMs: 27 * SECOND, reminder: 'once' });
  await pass(75 * SECOND);
  expect([secondsOf('beat'), secondsOf('once')]).toEqual([[10, 40, 70], [27]]);
});

test('a replacement also waits for the stored call', async () => {
  const { one, pass, secondsOf } = await repeatingFleet();
  await one.send('stall', 25 * SECOND, beat);
  await pass(12 * SECOND);
  await one.send('add', 1, beat);
  await pass(35 * SECOND);
  expect(secondsOf('beat')).toEqual([10, 42]);
});

test('a failed actor stores one call and then writes nothing, and goes on after that call is skipped', async () => {
  const { one, fleet, pass, secondsOf, events } = await repeatingFleet();
  await one.send('spoil', undefined, beat);
  await pass(95 * SECOND);
  expect(events('message.released')).toHaveLength(1);
  await fleet.retry((await one.current()).id, { skip: true });
  await pass(everyMs);
  expect(secondsOf('beat')).toEqual([10, 100]);
});

test('a workflow sets one for itself, which its successor keeps', async () => {
  const flow = async ({ id, payload }, { send, receive, sleep, continueAsNew }) => {
    if (payload === 0) await send('own', id, 'beat', beat);
    await sleep('busy', 25 * SECOND);
    if (payload === 0) return continueAsNew(1);
    for (const i of times(2)) await receive(`beat ${i}`);
    return 'done';
  };
  const { fleet, secondsOf, state } = await repeatingFleet({}, { tasks: { flow } });
  expect(await (await fleet.submit({ type: 'flow', payload: 0 })).result()).toBe('done');
  expect([secondsOf('beat'), state.backlogs.size]).toEqual([[10, 60], 0]);
});

test('bad options are refused by name, on the wire too', async () => {
  const { one, ask } = await repeatingFleet();
  await expect(one.send('add', 1, { everyMs })).rejects.toThrow('everyMs requires reminder');
  for (const bad of [0, -1, 1e13, '5', null])
    await expect(one.call('arm', { everyMs: bad, delayMs: 1 })).rejects.toThrow('everyMs must be a number');
  await expect(one.call('arm', { everyMs: undefined })).rejects.toThrow('delayMs or everyMs is required');
  const message = { type: 'counter', name: 'one', message: { type: 'add' } };
  expect(JSON.stringify(await ask('api.send', { ...message, everyMs }))).toContain('requires reminder');
  await one.send('add', 1, { ...beat, idempotencyKey: 'k' });
  expect(await outcomesOf([one.send('add', 1, { ...beat, everyMs: 5, idempotencyKey: 'k' })])).toEqual([
    'CONFLICT',
  ]);
  const view = await ask('api.workflow', { type: 'counter', name: 'one', details: true });
  expect(view.reminders.first).toMatchObject([{ name: 'beat', everyMs }]);
});

test('a method that renews its own reminder and throws is told of everyMs', async () => {
  const warnings = [];
  const log = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  const bill = (context) => methods.refuse(context.reminders.set('bill', { delayMs: SECOND }));
  const { one, pass } = await repeatingFleet({ bill }, { log });
  await one.send('bill', undefined, { delayMs: 0, reminder: 'bill' });
  await pass(SECOND);
  expect(warnings).toContain(
    'call 1 of bill was rejected: 503; reminder bill is not renewed, so set it with everyMs',
  );
});

test('the fake keeps it after a throw', async () => {
  const one = fakeActor(counterWith(methods));
  await one.call('arm', { name: 'refuse', delayMs: 1 });
  await expect(one.fire('refuse')).rejects.toThrow('503');
  expect(one.reminders()).toEqual({ refuse: everyMs });
});
