/** The examples of "Rules for correct programs", each under the fault that its rule is about. They run in a simulated fleet. */
import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { defineActor, defineTask, defineWorkflow, DoNotRetry, type TaskHandler } from 'conclave';
import { defineMachine } from 'conclave/machines';
import { simulateFleet } from 'conclave/testing';
import { fromPromise, setup } from 'xstate';

const DAY = 86_400_000;

async function fleetOf(...tasks: TaskHandler[]) {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'shop', tasks });
  const fleet = await simulation.connectFleet();
  const restartWith = async (...next: TaskHandler[]) => {
    simulation.hostOf('shop').crash();
    await simulation.joinFleet({ id: 'shop', tasks: next });
  };
  return { ...simulation, fleet, restartWith };
}

test('a replay repeats no step, and a step that runs again has the same key', async () => {
  const db = { subscribers: vi.fn(() => [{ id: 'ada' }, { id: 'bob' }]) };
  const mail = vi.fn((_user: object, _options: { key: string }) => null);
  mail.mockRejectedValueOnce(new Error('503'));
  const newsletter = defineWorkflow('newsletter');
  const handler = newsletter.handle(async (_, { step, sleep }) => {
    const users = await step('load', () => db.subscribers());
    await sleep('pause', DAY);
    for (const user of users) await step(`mail-${user.id}`, ({ key }) => mail(user, { key }));
  });
  const { fleet, pass, restartWith } = await fleetOf(handler);
  const task = await fleet.submit(newsletter);
  await pass(1_000);
  await restartWith(handler);
  await task.result();
  const keys = mail.mock.calls.map(([, { key }]) => key);
  expect([db.subscribers.mock.calls.length, keys.length, new Set(keys).size]).toEqual([1, 3, 2]);
});

test('a step with atMostOnce is not repeated after a crash', async () => {
  const article = 'news';
  const publish = vi.fn((_article: string) => new Promise<void>(() => undefined));
  const handler = defineWorkflow('post').handle(async (_, { step }) => {
    await step('publish', () => publish(article), { atMostOnce: true });
  });
  const { fleet, sleep, pass, restartWith } = await fleetOf(handler);
  publish.mockImplementation(() => sleep(5_000));
  const task = await fleet.submit({ type: 'post' });
  await pass(1_000);
  await restartWith(handler);
  expect([(await task.outcome()).error?.name, publish.mock.calls.length]).toEqual(['Interrupted', 1]);
});

test('an order is charged once and refunded if it is cancelled, although the bank is down for a while', async () => {
  const charge = vi.fn((_key: string) => null);
  const refund = vi.fn((_key: string) => null).mockRejectedValueOnce(new Error('503'));
  const ship = vi.fn((_id: string) => null);
  const order = defineWorkflow('order', { payload: z.string() });
  const handler = order.handle(async ({ payload: id }, { step, receive }) => {
    await step('charge', () => charge(`charge-${id}`), { undo: () => refund(`refund-${id}`) });
    await receive('packed', { type: 'packed' });
    await step('ship', () => ship(id), { commits: true });
  });
  const { fleet, pass } = await fleetOf(handler);
  const place = async (id: string) => {
    await fleet.submit(order, id, { name: id, once: true });
  };
  const pack = async (id: string) => {
    await fleet.named(order, id).send({ type: 'packed' }, { idempotencyKey: 'packed' });
  };
  await Promise.all([place('a'), place('b')]);
  await pack('a');
  await pass(1_000);
  await fleet.named(order, 'b').cancel();
  await pass(60_000);
  await Promise.all([place('a'), place('b')]);
  await pass(1_000);
  expect([charge, ship, refund].map(({ mock }) => mock.calls.flat().sort())).toEqual([
    ['charge-a', 'charge-b'],
    ['a'],
    ['refund-b', 'refund-b'],
  ]);
});

test('a subscription outlasts an outage and a declined card, and charges no period twice', async () => {
  class Declined extends Error {}
  const charge = vi.fn((_key: string) => null);
  charge
    .mockRejectedValueOnce(new Error('503'))
    .mockReturnValueOnce(null)
    .mockRejectedValueOnce(new Declined());
  const subscription = defineActor('subscription', {
    errors: { Declined },
    state: () => ({ months: 0 }),
    methods: {
      start: ({ reminders }) => reminders.set('bill', { everyMs: 30 * DAY }),
      async bill({ name, state, step }) {
        await step('charge', () => charge(`${name}-${state.months}`));
        state.months += 1;
      },
    },
  });
  const { fleet, pass } = await fleetOf(subscription.handle());
  await fleet.actor(subscription, 'ada').call('start');
  await pass(91 * DAY);
  expect(charge.mock.calls.flat()).toEqual(['ada-0', 'ada-0', 'ada-1', 'ada-1']);
});

test("a task and a machine's promise are stopped at their time limits, and retried", async () => {
  const limits = { runTimeoutMs: 30_000 };
  const resize = defineTask('resize', { defaults: limits });
  const ship = vi.fn(async () => null).mockRejectedValueOnce(new Error('503'));
  const machine = setup({ actors: { ship: fromPromise(ship) } }).createMachine({
    initial: 'shipping',
    states: { shipping: { invoke: { src: 'ship', onDone: 'shipped' } }, shipped: { type: 'final' } },
  });
  const parcel = defineMachine('parcel', machine, { actors: { ship: limits } });
  const hanging = resize.handle(async ({ attempt }, { signal }) => {
    if (attempt === 1) await new Promise((resolve) => signal.addEventListener('abort', resolve));
  });
  const { fleet } = await fleetOf(hanging, parcel.handle());
  expect(await (await fleet.submit(resize)).outcome()).toMatchObject({ status: 'completed', attempt: 2 });
  await (await fleet.submit(parcel, undefined)).result();
  expect(ship).toHaveBeenCalledTimes(2);
});

test("neither a task nor a machine's promise is retried after DoNotRetry", async () => {
  const charge = vi.fn(() => Promise.reject(new DoNotRetry('declined')));
  const machine = setup({ actors: { charge: fromPromise(charge) } }).createMachine({
    initial: 'charging',
    states: { charging: { invoke: { src: 'charge', onError: 'declined' } }, declined: { type: 'final' } },
  });
  const booking = defineMachine('booking', machine, { actors: { charge: { maxRetries: 100 } } });
  const bill = defineTask('bill', { defaults: { maxRetries: 100 } });
  const { fleet } = await fleetOf(booking.handle(), bill.handle(charge));
  await (await fleet.submit(booking, undefined)).result();
  await (await fleet.submit(bill)).outcome();
  expect(charge).toHaveBeenCalledTimes(2);
});

test('one agent cannot approve an isolation, however it is submitted', async () => {
  const isolate = defineTask('isolate', {
    approval: { panel: ['dns', 'edr', 'intel'], needs: 2 },
  });
  const { fleet, joinFleet } = await fleetOf(isolate.handle(() => 'isolated'));
  await joinFleet({ id: 'hunter', capabilities: ['dns', 'edr'], vote: () => 'approve' });
  expect((await (await fleet.submit({ type: 'isolate' })).outcome()).error?.code).toBe('NOT_APPROVED');
});

test('a date reaches a plain task, with or without its definition', async () => {
  const scan = defineTask('scan', { payload: z.object({ since: z.coerce.date() }) });
  const { fleet } = await fleetOf(scan.handle(({ payload }) => payload.since.getTime()));
  const payload = { since: new Date(7) };
  for (const task of [scan.task(payload), { type: 'scan', payload }])
    expect(await (await fleet.submit(task)).result()).toBe(7);
});

test('a run of version 1 skips the step that version 2 adds', async () => {
  const screen = vi.fn(() => null);
  const earlier = defineWorkflow('order').handle((_, { receive }) => receive('packed'));
  const order = defineWorkflow('order', { version: 2 });
  const handler = order.handle(async ({ startVersion }, { step, receive }) => {
    if (startVersion >= 2) await step('screen', screen);
    await receive('packed');
  });
  const { fleet, pass, restartWith } = await fleetOf(earlier);
  const old = await fleet.submit({ type: 'order' });
  await pass(1_000);
  await restartWith(handler);
  for (const task of [old, await fleet.submit(order)]) {
    await task.send('packed');
    await task.result();
  }
  expect(screen).toHaveBeenCalledOnce();
});
