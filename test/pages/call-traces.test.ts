/** What the history keeps of an ended call: its sender and its steps, and its caller on request. */
import { expect, test } from 'vitest';
import { partsOfItem } from '../../src/domain/workflows/history.ts';
import { actorFleet, counterWith } from '../simulation/support/actor-fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';

const refuse = () => {
  throw new Error('secret');
};
const ignore = () => null;
const as = { user: 'ada' };
const two = { type: counterWith(), name: 'two' };
const latestOf = async (actor) => (await actor.history()).entries[0];
const statusesOf = ({ steps }) => steps.map(({ name, status }) => `${name} ${status}`);
const tasks = {
  order: (_, { request }) => request('pay', two, { type: 'add' }),
  note: (_, { send }) => send('tell', two, { type: 'add' }),
  later: (_, { send }) => send('tell', two, { type: 'add' }, { delayMs: SECOND }),
  broken: refuse,
};

test.each(['order', 'note', 'later'])('a call names the task that sent it: %s', async (type) => {
  const { fleet, two: actor, pass } = await actorFleet({}, { tasks });
  const { id } = await fleet.submit({ type });
  await pass(3 * SECOND);
  expect(await latestOf(actor)).toMatchObject({ type: 'add', sender: id });
  await actor.send('add', 2, { delayMs: SECOND });
  await pass(3 * SECOND);
  expect(await latestOf(actor)).not.toHaveProperty('sender');
});

test('steps keep their names, statuses and durations across attempts, and no result', async () => {
  const method = async ({ step, sleep, request, send, call }) => {
    await step('reserve', () => 'secret');
    await request('refused', two, { type: 'refuse' }).catch(ignore);
    await call('child', { type: 'broken', maxRetries: 0 }).catch(ignore);
    await sleep('nap', 5 * SECOND);
    await step('mail', refuse).catch(ignore);
    await send('tell', two, { type: 'add' });
    await request('last', two, { type: 'add' });
  };
  const { one } = await actorFleet({ method, refuse }, { tasks });
  await one.call('method');
  const entry = await latestOf(one);
  expect(statusesOf(entry)).toEqual([
    'reserve done',
    'refused failed',
    'child failed',
    'nap done',
    'mail failed',
    'tell done',
    'last done',
  ]);
  expect(entry.steps[3].tookMs).toBe(5 * SECOND);
  expect(JSON.stringify(entry)).not.toMatch(/secret|hasMoreSteps/);
  await one.call('add');
  expect(await latestOf(one)).not.toHaveProperty('steps');
});

test.each([
  ['pay failed', ({ step }) => step('pay', refuse)],
  ['ask failed', ({ request }) => request('ask', two, { type: 'refuse' })],
  ['ask timedOut', ({ request }) => request('ask', two, { type: 'nap' }, { timeoutMs: SECOND })],
  ['bye done', ({ sleep, end }) => sleep('bye', SECOND).then(end)],
])('the step with which a call ends is kept: %s', async (expected, method) => {
  const { one } = await actorFleet({ method, refuse, nap: ({ sleep }) => sleep('nap', MINUTE) });
  await one.call('method').catch(ignore);
  expect(statusesOf(await latestOf(one))).toEqual([expected]);
});

test('a dropped call shows how far it came, and a waiting one has none of those steps', async () => {
  const method = ({ step, sleep }) => step('reserve', ignore).then(() => sleep('nap', MINUTE));
  const { one, fleet, pass } = await actorFleet({ method });
  const [first, second] = [await one.send('method'), await one.send('method')];
  await pass(SECOND);
  await fleet.retry(first.id, { skip: true, call: second.number });
  expect(await latestOf(one)).not.toHaveProperty('steps');
  await fleet.retry(first.id, { skip: true, call: first.number });
  expect(statusesOf(await latestOf(one))).toEqual(['reserve done', 'nap unfinished']);
});

test.each(['s', '😀"'.repeat(40)])(
  'many steps take at most 512 bytes, and a failure stays among them: %#',
  async (prefix) => {
    const method = async ({ step, sleep }) => {
      await step('pay', refuse).catch(ignore);
      await Promise.all(Array.from({ length: 60 }, (_, i) => sleep(`${prefix}${i}`, SECOND)));
    };
    const { one, stored } = await actorFleet({ method });
    await one.call('method');
    const { call: _, ...trace } = partsOfItem((await stored()).logs.history.items.at(-1)).head[5];
    expect(Buffer.byteLength(JSON.stringify(trace))).toBeLessThanOrEqual(512);
    const { steps, hasMoreSteps } = await latestOf(one);
    expect([steps[0].name, hasMoreSteps]).toEqual(['pay', true]);
    expect(new Set(steps.slice(1).map(({ status }) => status))).toEqual(new Set(['done']));
  },
);

test('the caller is kept only with keepCaller', async () => {
  for (const keepCaller of [undefined, true]) {
    const { one } = await actorFleet({ refuse }, { definition: { keepCaller } });
    for (const method of ['add', 'refuse']) {
      await one.call(method, 1, { as }).catch(ignore);
      expect((await latestOf(one)).caller).toEqual(keepCaller && as);
    }
  }
  expect(() => counterWith({}, { keepCaller: 'yes' })).toThrow(/keepCaller/);
});
