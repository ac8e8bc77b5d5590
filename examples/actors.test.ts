/** The examples of the guide to actors. They run in a simulated fleet. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { declareActor, defineActor, defineWorkflow } from 'conclave';
import { fakeActor, simulateFleet } from 'conclave/testing';

const DAY = 86_400_000;

const counter = defineActor('counter', {
  state: () => ({ count: 0 }),
  methods: { add: ({ state }, amount: number) => (state.count += amount) },
});

class InsufficientFunds extends Error {}
const payments = new Map<string, number>();
const bank = { pay: (amount: number, key: string): void => void payments.set(key, amount) };

const account = defineActor('account', {
  state: () => ({ balance: 0 }),
  methods: {
    deposit: ({ state }, amount: number) => (state.balance += amount),
    async withdraw({ state, step }, { id, amount }: { id: string; amount: number }) {
      if (amount > state.balance) throw new InsufficientFunds();
      await step('pay out', () => bank.pay(amount, `withdrawal-${id}`));
      return (state.balance -= amount);
    },
  },
});

const salary = defineWorkflow('salary').handle(async (_, { request }) => {
  return await request('pay', { type: account, name: 'alice' }, { type: 'deposit', argument: 900 });
});

const cart = defineActor('cart', {
  state: () => ({ items: [] as string[] }),
  methods: {
    add({ state, reminders }, item: string) {
      state.items.push(item);
      reminders.set('expire', { delayMs: DAY });
    },
    expire: ({ end }) => end(),
  },
});

const subscription = defineActor('subscription', {
  state: () => ({ months: 0 }),
  methods: {
    start: ({ reminders }) => reminders.set('bill', { everyMs: 30 * DAY }),
    async bill({ name, state, step }) {
      await step('charge', () => bank.pay(9, `${name}-month-${state.months}`));
      state.months += 1;
    },
    stop: ({ reminders }) => reminders.cancel('bill'),
  },
});

const lock = defineWorkflow('lock').handle(async ({ payload }, { accept, receive, continueAsNew }) => {
  const token = Number(payload) + 1;
  const { reply } = await accept('acquire', { type: 'acquire' });
  await reply(token);
  for (let round = 0; ; round += 1) {
    const release = await receive<{ token: number }>(`held-${round}`, { type: 'release', timeoutMs: 60_000 });
    if (release === null || release.token === token) return continueAsNew(token);
  }
});

test('a counter counts', async () => {
  const { joinFleet } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'web', tasks: [counter.handle()] });
  const visits = fleet.actor(counter, 'home-page');
  await visits.call('add', 1); // 1
  const { count } = await visits.state();
  expect(count).toBe(1);
});

test('a cart expires a day after its last change, and a cancelled reminder never comes', async () => {
  const { joinFleet, pass } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'shop', tasks: [cart.handle(), account.handle()] });
  const [basket, alice] = [fleet.actor(cart, 'alice'), fleet.actor(account, 'alice')];
  await alice.call('deposit', 50);
  await alice.send('withdraw', { id: 'rent-may', amount: 20 }, { delayMs: DAY, reminder: 'rent' });
  await alice.cancelReminder('rent'); // true
  for (const item of ['tea', 'milk']) {
    await basket.call('add', item);
    await pass(0.75 * DAY);
  }
  expect(await basket.state()).toEqual({ items: ['tea', 'milk'] });
  await pass(0.5 * DAY);
  expect([await basket.state(), await alice.state()]).toEqual([{ items: [] }, { balance: 50 }]);
});

test('a subscription is billed every 30 days until it is stopped', async () => {
  const { joinFleet, pass } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'shop', tasks: [subscription.handle()] });
  const alice = fleet.actor(subscription, 'alice');
  for (const method of ['start', 'stop'] as const) {
    await alice.call(method);
    await pass(65 * DAY);
    expect(await alice.state()).toEqual({ months: 2 });
  }
  payments.clear();
});

test('a lock has one holder, until its release or its timeout', async () => {
  const { joinFleet, pass } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'office', tasks: [lock] });
  const printer = fleet.named('lock', 'printer');
  const token = await printer.request({ type: 'acquire' }, { orStart: 0 });
  await printer.send({ type: 'release', token });
  const tokens = [token];
  const waiting = [1, 2].map(async () => tokens.push(await printer.request({ type: 'acquire' })));
  await printer.send({ type: 'release', token });
  await pass(30_000);
  expect(tokens).toEqual([1, 2]);
  await Promise.all(waiting);
  expect(tokens).toEqual([1, 2, 3]);
});

test('a client and a workflow call an actor', async () => {
  const { joinFleet } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'bank', tasks: [account.handle()] });
  const alice = fleet.actor(account, 'alice');
  await alice.call('deposit', 50);
  const { balance } = await alice.state();
  expect(balance).toBe(50);
  await expect(alice.call('withdraw', { id: 'w3', amount: 80 })).rejects.toBeInstanceOf(InsufficientFunds);
  expect(await alice.call('withdraw', { id: 'w4', amount: 20 })).toBe(30);

  await joinFleet({ id: 'payroll', tasks: [salary] });
  expect(await (await fleet.submit({ type: 'salary' })).result()).toBe(930);
});

test('methods run without a fleet', async () => {
  const alice = fakeActor(account, { state: { balance: 10 } });
  await expect(alice.call('withdraw', { id: 'w1', amount: 20 })).rejects.toBeInstanceOf(InsufficientFunds);
  expect(await alice.call('withdraw', { id: 'w2', amount: 4 })).toBe(6);
});

const reserved = new Set<string>();
const hotel = {
  reserve: (room: string, _key: string): void => void reserved.add(room),
  release: (room: string, _key: string): void => void reserved.delete(room),
};
const card = {
  charge: (_room: string, _key: string): Promise<void> => Promise.reject(new InsufficientFunds()),
};

const guest = defineActor('guest', {
  state: () => ({ rooms: [] as string[] }),
  errors: [InsufficientFunds],
  methods: {
    async book({ state, step }, room: string) {
      await step('reserve', ({ key }) => hotel.reserve(room, key), {
        undo: ({ key }) => hotel.release(room, key),
      });
      await step('charge', ({ key }) => card.charge(room, key), { commits: true });
      return state.rooms.push(room);
    },
  },
});

test('a rejected call releases its room', async () => {
  await expect(fakeActor(guest).call('book', '101')).rejects.toBeInstanceOf(InsufficientFunds);
  expect([...reserved]).toEqual([]);
});

interface Stock {
  reserve(item: string, key: string): unknown;
}

const basket = declareActor('basket', {
  state: () => ({ items: [] as string[] }),
  methods: { add: { argument: z.string(), result: z.number() }, clear: {} },
});

const basketHandler = (stock: Stock) =>
  basket.handle({
    async add({ state, step }, item) {
      await step('reserve', ({ key }) => stock.reserve(item, key));
      return state.items.push(item);
    },
    clear: ({ end }) => end(),
  });

test('an actor is declared apart from its methods', async () => {
  const reserved: string[] = [];
  const handler = basketHandler({ reserve: (item) => reserved.push(item) });
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'shop', tasks: [handler] });
  expect(await fleet.actor(basket, 'alice').call('add', 'tea')).toBe(1);
  expect(reserved).toEqual(['tea']);
});
