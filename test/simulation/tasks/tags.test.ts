/** Tags are given or added, are inherited, and select tasks whether those are warm or cold. */
import { expect, test } from 'vitest';
import { createActor, setup } from 'xstate';
import { defineMachine, tagTask } from '../../../src/machines/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { SECOND, throughPages, valueFleet } from '../support/value-fleet.ts';

const numbered = (count, prefix = 't') => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

const cart = setup({ actions: { tagTask } }).createMachine({
  on: { bill: { actions: { type: 'tagTask', params: ({ event }) => [event.invoice] } } },
});
const cartType = defineMachine('cart', cart);

const tasks = {
  order: async ({ payload }, { step, call, start, send, receive, tag }) => {
    await call('before', { type: 'echo', target: 'before' });
    tag(`invoice:${await step('bill', () => payload)}`);
    await call('after', { type: 'echo', target: 'after', tags: numbered(10) });
    await start('mail', { type: 'echo', target: 'mail' });
    await send('count', { type: 'counter', name: 'shared', orStart: null }, { type: 'one' });
    await receive('first');
    await receive('second');
  },
  counter: (_, { receive }) => receive('end', { type: 'end' }),
  plain: ({ payload }, { tag, log }) => {
    log('not stored');
    tag(...payload);
  },
  chain: ({ payload }, { tag, continueAsNew }) => {
    tag(...numbered(9, `round${payload}-`));
    return payload === 8 ? null : continueAsNew(payload + 1);
  },
  starter: (_, { start }) => start('other', { type: 'echo', tags: ['a'] }),
};

async function stage(settings = {}) {
  const warnings = [];
  const log = { ...silentLog, warn: (_, text) => warnings.push(text) };
  const simulation = await valueFleet({ tasks, machines: [cartType.handle()], settings, log });
  const found = async (tag) =>
    (await simulation.fleet.tasks({ tag })).tasks.map(({ type, target }) => target ?? type);
  return { ...simulation, warnings, found };
}

test.each([
  ['warm', {}],
  ['cold', { coldAfterMs: SECOND, warmBytes: 1 }],
])('lists and bulk changes find %s runs and their descendants by tag', async (kind, settings) => {
  const { fleet, found, pass, state, events } = await stage(settings);
  const { id } = await fleet.submit({ type: 'order', payload: 17, tags: ['Müller, GmbH', 'Müller, GmbH'] });
  const other = await fleet.submit({ type: 'order', payload: 18, tags: ['42'] });
  await pass(10 * SECOND);
  state.tasks.compress();
  expect(throughPages(state).tasks.head(id).tags).toEqual(
    kind === 'cold' ? ['Müller, GmbH', 'invoice:17'] : undefined,
  );

  expect(await found('Müller, GmbH'.normalize('NFD'))).toEqual(['order', 'before', 'after', 'mail']);
  expect(await found('invoice:1')).toEqual([]);
  expect(await found('invoice:17')).toEqual(['order', 'after', 'mail']);
  expect((await fleet.task(id)).tags).toEqual(['Müller, GmbH', 'invoice:17']);
  expect((await fleet.tasks({ tag: '42', text: 'after' })).tasks).toMatchObject([
    { tags: numbered(10), inheritedTags: ['42', 'invoice:18'] },
  ]);

  await fleet.send(id, 'replay');
  await pass(10 * SECOND);
  expect(events('task.tagged')).toHaveLength(2);
  expect(await fleet.cancelMany({ tag: 'invoice:17' }, { dryRun: true })).toMatchObject({ count: 1 });
  expect(await fleet.cancelMany({ tag: 'invoice:17' })).toMatchObject({ count: 1 });
  expect(await other.status()).toBe('suspended');
  expect(await fleet.deleteMany({ tag: 'invoice:17' })).toMatchObject({ count: 3 });
  expect(await found('invoice:17')).toEqual([]);
});

test('a machine tags its instance', async () => {
  const { fleet, found, pass } = await stage();
  const instance = await fleet.submit(cartType, undefined, { name: 'one' });
  await pass(SECOND);
  expect(await found('i-1')).toEqual([]);
  await instance.send({ type: 'bill', invoice: 'i-1' });
  await pass(SECOND);
  expect(await found('i-1')).toEqual(['cart']);
  expect((await fleet.named(cartType, 'one').snapshot()).hasTag('i-1')).toBe(false);

  const live = createActor(cart).start();
  live.send({ type: 'bill', invoice: 'i-2' });
  expect(live.getSnapshot().status).toBe('active');
});

test('a change that was counted earlier does not select a task by its new tag', async () => {
  let tagNow;
  const { fleet, pass } = await valueFleet({
    tasks: { long: (_, { tag }) => new Promise(() => (tagNow = tag)) },
  });
  await fleet.submit({ type: 'long' });
  await pass(5 * SECOND);
  const { before } = await fleet.cancelMany({ tag: 'late' }, { dryRun: true });
  tagNow('late');
  await pass(SECOND);
  expect(await fleet.cancelMany({ tag: 'late' }, { before })).toMatchObject({ count: 0 });
  expect(await fleet.cancelMany({ tag: 'late' })).toMatchObject({ count: 1 });
});

test('a plain task stays plain, and tags beyond ten are left out with a warning', async () => {
  const { fleet, warnings } = await stage();
  const task = await fleet.submit({ type: 'plain', payload: numbered(12), tags: ['first'] });
  await task.result();
  const { tags, waiting, storedOutput } = await fleet.task(task.id);
  expect({ tags, waiting, storedOutput }).toEqual({ tags: ['first', ...numbered(9)] });
  expect(warnings).toContainEqual(expect.stringMatching(/tag t9 .* at most 10/));
});

test('a long chain keeps its outermost and its nearest tags', async () => {
  const { fleet } = await stage();
  await (await fleet.submit({ type: 'chain', payload: 0, tags: ['customer'] })).result();
  const [{ tags, inheritedTags }] = (await fleet.tasks({ order: 'newest' })).tasks;
  expect(tags).toEqual(['customer', ...numbered(9, 'round8-')]);
  expect(inheritedTags.length).toBeLessThanOrEqual(40);
  expect(inheritedTags).toEqual(expect.arrayContaining(['round0-0', 'round7-8']));
});

test('malformed tags are refused by their position', async () => {
  const { fleet } = await stage();
  for (const wrong of ['', ' a', 'a\nb', 'a'.repeat(129), 42]) {
    const error = { code: 'INVALID', message: expect.stringContaining('tags.1') };
    await expect(fleet.submit({ type: 'echo', tags: ['a', wrong] })).rejects.toMatchObject(error);
    const task = await fleet.submit({ type: 'plain', payload: ['a', wrong], maxRetries: 0 });
    expect(await task.outcome()).toMatchObject({ error });
  }
});

test('a run without tags stores nothing for them', async () => {
  const { fleet, state, pass } = await valueFleet({
    tasks: { bare: (_, { receive }) => receive('go') },
    settings: { coldAfterMs: SECOND, warmBytes: 1 },
  });
  const { id } = await fleet.submit({ type: 'bare', payload: 'x'.repeat(3_000) });
  await pass(5 * SECOND);
  state.tasks.compress();
  const restored = throughPages(state).tasks;
  expect(restored.isCompressed(id)).toBe(true);
  expect(restored.head(id)).not.toHaveProperty('tags');
  expect(JSON.stringify(state.tasks.peek(id))).not.toMatch(/tags"/i);
});
