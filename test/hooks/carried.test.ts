/** What travels with tasks and messages: who has it, who inherits it, and its limits. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { injecting, trace } from './support/propagator.ts';

const look = { type: 'look', handler: ({ carried }) => carried };
const order = defineWorkflow('order');
const large = { tenant: 'x'.repeat(2_000) };
const cart = defineActor('cart', {
  state: () => ({ seen: [] }),
  methods: {
    look: ({ carried }) => carried,
    child: ({ call }) => call('child', { type: 'look' }),
    note: ({ state, carried }) => void state.seen.push(carried),
    seen: ({ state }) => state.seen,
    remind: ({ reminders }, { name, ...options }) => reminders.set(name, options),
    renew({ state, carried, reminders }) {
      state.seen.push(carried);
      reminders.set('renew', { delayMs: 10_000 });
    },
  },
});

async function start(tasks = [], options = {}) {
  const simulation = simulateFleet({ seed: 1 });
  const join = (id, more) =>
    simulation.joinFleet({ id, slots: 64, tasks: [look, cart.handle(), ...tasks], ...options, ...more });
  const { fleet } = await join('ada');
  const client = (entries, headers = {}, more = {}) =>
    simulation.connectFleet({ carried: () => entries, openTelemetry: injecting(headers), ...more });
  onTestFinished(() => expect(simulation.report().problems).toEqual([]));
  return { simulation, fleet, client, join };
}

const looked = async (fleet, options = {}) => (await fleet.submit({ type: 'look', ...options })).result();

test("a task has its client's entries, its own and the trace, but baggage only on request", async () => {
  const { fleet, client } = await start();
  expect(await looked(fleet)).toStrictEqual({});
  const headers = { ...trace, baggage: 'user=ann' };
  const acme = await client({ tenant: 'acme', user: undefined }, headers);
  expect(await looked(acme, { carried: { request: '7' } })).toStrictEqual({
    tenant: 'acme',
    request: '7',
    ...trace,
  });
  expect(await looked(await client(undefined, headers, { baggage: true }))).toEqual(headers);
});

test('children, starts, messages and successors inherit it, also after an election and from a cold task', async () => {
  const traceparent = `00-${'c'.repeat(32)}-${'d'.repeat(16)}-01`;
  const handler = order.handle(async ({ payload, carried }, context) => {
    if (payload === 'first') return context.continueAsNew(await context.receive('go'));
    await context.send('send', { type: 'look', name: 'sent', orStart: null }, 1);
    return {
      same: [
        carried,
        await context.call('child', { type: 'look' }),
        await context.request('call', { type: cart, name: 'a' }, { type: 'child' }),
      ],
      own: await context.call('own', { type: 'look', carried: { user: 'ann' }, traceparent }),
      started: await context.start('start', { type: 'look' }),
    };
  });
  const { simulation, client, join } = await start([handler]);
  const fleet = await client({ tenant: 'acme' }, trace);
  const task = await fleet.submit(order, 'first');
  await simulation.pass(3_600_000);
  simulation.hostOf('ada').crash();
  await join('bob');
  await (await client({ tenant: 'other' })).handle(task.id).send('second');
  const { same, own, started } = await task.result();
  const others = [await fleet.handle(started.id).result(), await fleet.named('look', 'sent').result()];
  expect([...same, ...others]).toEqual(Array(5).fill({ tenant: 'acme', ...trace }));
  expect(own).toEqual({ tenant: 'acme', user: 'ann', traceparent });
});

test("a method and its children have what the call carries, and nothing of the actor's creator", async () => {
  const attempts = [];
  const around = [(work, run) => (work.name === 'cart' && attempts.push(work.carried.tenant), run())];
  const { fleet, client } = await start([], { around });
  const callers = [await client({ tenant: 'ann' }, trace), await client({ tenant: 'bob' }), fleet];
  await callers[0].actor(cart, 'a').call('look');
  for (const method of ['look', 'child'])
    expect(await Promise.all(callers.map((each) => each.actor(cart, 'a').call(method)))).toEqual([
      { tenant: 'ann', ...trace },
      { tenant: 'bob' },
      {},
    ]);
  expect(new Set(attempts)).toEqual(new Set([undefined]));
});

test('a reminder inherits it, and drops the trace if it repeats or renews itself', async () => {
  const { simulation, client } = await start();
  const [own, whole] = [{ tenant: 'acme' }, { tenant: 'acme', ...trace }];
  const fleet = await client(own, trace);
  await fleet.actor(cart, 'a').call('remind', { name: 'note', delayMs: 10_000 });
  await fleet.actor(cart, 'b').call('remind', { name: 'note', everyMs: 10_000 });
  await fleet.actor(cart, 'c').call('remind', { name: 'renew', delayMs: 10_000 });
  await (await client(whole)).actor(cart, 'd').send('note', undefined, { reminder: 'tick', everyMs: 10_000 });
  await simulation.pass(25_000);
  const seen = await Promise.all(['a', 'b', 'c', 'd'].map((name) => fleet.actor(cart, name).call('seen')));
  expect(seen).toEqual([[whole], [own, own], [whole, own], [own, own]]);
});

test('the task that an unread message starts has what that message carries', async () => {
  const nap = { type: 'nap', handler: ({ carried }, { sleep }) => sleep('a', 10_000).then(() => carried) };
  const { simulation, fleet, client } = await start([nap]);
  await fleet.submit({ type: 'nap', name: 'a' });
  await (await client({ tenant: 'bob' }, trace)).named('nap', 'a').send(1, { orStart: null });
  await simulation.pass(15_000);
  expect(await fleet.named('nap', 'a').result()).toEqual({ tenant: 'bob', ...trace });
});

test("a machine's promise has what its event carries, or else its instance", async () => {
  const seen = {};
  const region = (id) => ({
    initial: 'idle',
    states: {
      idle: { on: { [id]: 'busy' } },
      busy: { invoke: { id, src: fromPromise(() => Promise.resolve(1)) } },
    },
  });
  const door = defineMachine(
    'door',
    createMachine({ type: 'parallel', states: { a: region('a'), b: region('b'), c: region('c') } }),
  );
  const { simulation, fleet, client, join } = await start();
  await (await client({ tenant: 'owner' })).submit(door, {}, { name: 'front' });
  await (await client({ tenant: 'ann' }, trace)).named(door, 'front').send({ type: 'a' });
  await (await client({ tenant: 'bob' })).named(door, 'front').send({ type: 'b' });
  await fleet.named(door, 'front').send({ type: 'c' });
  const record = ({ name, task, carried }, run) => {
    if (name === 'door:actor') seen[task.payload.id] = carried;
    return run();
  };
  await join('bob', { tasks: [door.handle()], around: [record] });
  await simulation.pass(10_000);
  expect(seen).toEqual({ a: { tenant: 'ann', ...trace }, b: { tenant: 'bob' }, c: { tenant: 'owner' } });
});

test('a repeat under a key may differ in it', async () => {
  const { client } = await start();
  for (const fleet of [await client({ request: '1' }), await client({ request: '2' }, trace)]) {
    expect(await looked(fleet, { idempotencyKey: 'k' })).toEqual({ request: '1' });
    expect(await fleet.actor(cart, 'a').call('look', undefined, { idempotencyKey: 'k' })).toEqual({
      request: '1',
    });
  }
});

test('it takes no room in a mailbox', async () => {
  const { client } = await start();
  const inbox = (await client(large)).named('unhandled', 'a');
  const receipts = await Promise.all(
    Array.from({ length: 1_000 }, (_, i) => inbox.send(i, { orStart: null })),
  );
  expect(receipts.at(-1).number).toBe(1_000);
});

test('a wide fan-out inherits the largest map, and a child cannot add to that', async () => {
  const size = { type: 'size', handler: ({ carried }) => carried.tenant.length };
  const handler = order.handle(({ payload }, { call }) =>
    call('all', Array(payload.count).fill({ type: 'size', carried: payload.carried })),
  );
  const fleet = await (await start([size, handler])).client(large);
  expect(await (await fleet.submit(order, { count: 700 })).result()).toEqual(Array(700).fill(2_000));
  const task = await fleet.submit(order, { count: 1, carried: { more: 'x'.repeat(100) } }, { maxRetries: 0 });
  expect((await task.outcome()).error).toMatchObject({
    code: 'TOO_LARGE',
    message: expect.stringContaining('carried'),
  });
});

test('what cannot be carried is refused, and a header that does not fit is dropped with one warning', async () => {
  const { fleet, client } = await start();
  const invalid = { code: 'INVALID', fields: [{ field: 'carried' }] };
  for (const bad of [
    { tenant: 7 },
    'acme',
    ['a'],
    new Map(),
    Promise.resolve({}),
    { constructor: 'a' },
    { a: 'é'.repeat(1_024) },
  ]) {
    await expect(looked(fleet, { carried: bad })).rejects.toMatchObject(invalid);
    await expect((await client(bad)).actor(cart, 'a').call('look')).rejects.toMatchObject(invalid);
  }
  const warnings = [];
  const log = { ...silentLog, warn: (fields) => warnings.push(fields) };
  const wordy = await client({ tenant: 'acme' }, { baggage: large.tenant, ...trace }, { baggage: true, log });
  expect([await looked(wordy), await wordy.actor(cart, 'a').call('look')]).toEqual(
    Array(2).fill({ tenant: 'acme', ...trace }),
  );
  expect(warnings).toEqual([{ dropped: ['baggage'] }]);
});
