/** The examples of the guide to statecharts, in a simulated fleet. */
import { expect, test } from 'vitest';
import { assign, createActor, fromPromise, sendTo, setup } from 'xstate';
import { z } from 'zod';
import { defineMachine, eventTime, fromSnapshot, named } from 'conclave/machines';
import { simulateFleet } from 'conclave/testing';

const bookParcel = (item: string) => Promise.resolve(`parcel of ${item}`);

const orderMachine = setup({
  types: {} as {
    input: { item: string };
    context: { item: string; parcel: string | null };
    events: { type: 'paid' };
    output: string | null;
  },
  actors: { ship: fromPromise(({ input }: { input: string }) => bookParcel(input)) },
  delays: { deadline: 30 * 86_400_000 },
}).createMachine({
  context: ({ input }) => ({ item: input.item, parcel: null }),
  initial: 'unpaid',
  states: {
    unpaid: { on: { paid: 'shipping' }, after: { deadline: 'expired' } },
    shipping: {
      invoke: {
        src: 'ship',
        input: ({ context }) => context.item,
        onDone: { target: 'shipped', actions: assign({ parcel: ({ event }) => event.output }) },
      },
    },
    shipped: { type: 'final' },
    expired: { type: 'final' },
  },
  output: ({ context }) => context.parcel,
});
const order = defineMachine('shop.order', orderMachine, {
  events: z.object({ type: z.literal('paid') }),
  actors: { ship: { maxRetries: 5, runTimeoutMs: 30_000 } },
});

test('a client asks for the state after its event, and follows the rest', async () => {
  const { joinFleet, connectFleet, pass } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [order.handle()] });
  const instance = (await connectFleet()).named(order, 'order-17');
  const values: string[] = [];

  const paid = await instance.request({ type: 'paid' }, { orStart: { item: 'tea' } });
  const subscription = instance.subscribe((snapshot) => values.push(snapshot.value));

  await pass(1_000);
  subscription.unsubscribe();
  expect([paid.matches('shipping'), values.at(-1)]).toEqual([true, 'shipped']);
});

test('an order that is paid is shipped', async () => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [order.handle()] });
  const fleet = await connectFleet();

  const instance = fleet.named(order, 'order-17');
  await instance.send({ type: 'paid' }, { orStart: { item: 'tea' } });
  await instance.waitFor('shipped');
  const { value, context } = await instance.snapshot();

  expect([value, context.parcel, await instance.result()]).toEqual([
    'shipped',
    'parcel of tea',
    'parcel of tea',
  ]);
});

test('an unpaid order expires, although its agent crashes', async () => {
  const { joinFleet, connectFleet, hostOf } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [order.handle()] });
  const fleet = await connectFleet();
  await fleet.submit(order, { item: 'tea' }, { name: 'order-17', once: true });
  await fleet.named(order, 'order-17').waitFor('unpaid');

  hostOf('ada').crash();
  await joinFleet({ id: 'bob', tasks: [order.handle()] });
  await fleet.named(order, 'order-17').waitFor('expired');
  expect(await fleet.named(order, 'order-17').result()).toBeNull();
});

test('a machine sends an event to a named instance', async () => {
  const paymentMachine = setup({ types: {} as { input: string; context: { order: string } } }).createMachine({
    context: ({ input }) => ({ order: input }),
    entry: sendTo(({ context }) => named(order, context.order), { type: 'paid' }),
  });
  const payment = defineMachine('payment', paymentMachine);
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [order.handle(), payment.handle()] });
  const fleet = await connectFleet();

  const task = await fleet.submit(order, { item: 'tea' }, { name: 'order-17', once: true });
  await fleet.submit(payment, 'order-17');
  expect(await task.result()).toBe('parcel of tea');
});

test('a cancelled rental returns its server', async () => {
  const rentalMachine = setup({}).createMachine({
    initial: 'using',
    states: {
      using: { on: { cancel: 'returning' } },
      returning: { on: { returned: 'done' } },
      done: { type: 'final' },
    },
  });
  const rental = defineMachine('rental', rentalMachine, { cancelEvent: { type: 'cancel' } });
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [rental.handle()] });
  const fleet = await connectFleet();
  await fleet.submit(rental, undefined, { name: 'web', once: true });
  const instance = fleet.named(rental, 'web');
  await instance.waitFor('using');

  await instance.cancel();
  await instance.waitFor('returning');
  await instance.send({ type: 'returned' });
  expect((await instance.outcome()).status).toBe('cancelled');
});

test('a new version renames a state', async () => {
  const earlier = setup({}).createMachine({
    context: { product: 'tea' },
    initial: 'open',
    states: { open: {} },
  });
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  const ada = await joinFleet({ id: 'ada', tasks: [defineMachine('shop.order', earlier).handle()] });
  const fleet = await connectFleet();
  await fleet.submit({ type: 'shop.order', name: 'order-17', once: true });
  await fleet.named(order, 'order-17').snapshot();

  const order2 = defineMachine('shop.order', orderMachine, {
    version: 2,
    migrate: ({ value, context }) => ({
      value: value === 'open' ? 'unpaid' : value,
      context: { item: context['product'], parcel: null },
    }),
  });
  await joinFleet({ id: 'bob', tasks: [order2.handle()] });
  await ada.leave();

  await fleet.named(order2, 'order-17').send({ type: 'paid' });
  expect(await fleet.named(order2, 'order-17').result()).toBe('parcel of tea');
});

test('a bid has the time at which it was stored, however late an agent comes', async () => {
  const auctionMachine = setup({}).createMachine({
    context: { lastBidAt: 0 },
    on: { bid: { actions: assign({ lastBidAt: () => eventTime() }) } },
  });
  const auction = defineMachine('auction', auctionMachine);
  const { joinFleet, connectFleet, pass } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'leader', tasks: [] });
  const instance = (await connectFleet()).named(auction, 'vase');
  await instance.send({ type: 'bid' }, { orStart: {} });
  const [stored] = (await instance.workflow()).messages;

  await pass(5_000);
  await joinFleet({ id: 'ada', tasks: [auction.handle()] });

  expect((await instance.snapshot()).context).toEqual({ lastBidAt: stored?.at });
});

test('an order that has run elsewhere moves in', async () => {
  const movable = defineMachine('shop.order', orderMachine, { acceptSnapshots: true });
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [movable.handle()] });
  const fleet = await connectFleet();
  const actor = createActor(orderMachine, { input: { item: 'tea' } });

  await fleet.submit(fromSnapshot(movable, actor.getPersistedSnapshot(), { name: 'order-17' }));

  await fleet.named(order, 'order-17').send({ type: 'paid' });
  expect(await fleet.named(order, 'order-17').result()).toBe('parcel of tea');
});
