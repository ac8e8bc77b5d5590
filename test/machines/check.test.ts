/** `fleet.check` finds the open instances that new code could not continue. */
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { z } from 'zod';
import { defineTask, type TaskHandler } from '../../src/index.ts';
import { defineMachine, fromTask } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

async function fleetWith(...tasks: TaskHandler[]) {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', slots: 64, tasks });
  return { ...simulation, fleet: await simulation.connectFleet() };
}

const orderOf = (states: object, options: object = {}, actors = {}) =>
  defineMachine('order', setup({ actors }).createMachine({ initial: 'open', states } as any), options);
const first = {
  open: { on: { pay: 'paid', ship: 'shipped', end: 'ended' } },
  paid: {},
  shipped: { after: { 86_400_000: 'ended' } },
  ended: { type: 'final' },
};

async function withOrders(...events: string[]) {
  const order = orderOf(first);
  const stage = await fleetWith(order.handle());
  for (const [i, type] of events.entries())
    await stage.fleet.named(order, `order-${i}`).send({ type }, { orStart: {} });
  await stage.pass(1_000);
  return { ...stage, order };
}

test('groups the instances by state, and leaves out those that fit or have ended', async () => {
  const { fleet, order } = await withOrders('stay', 'ship', 'pay', 'pay', 'end');
  expect(await fleet.check(order)).toEqual({ checked: 4, stuck: 0, states: [] });
  const example = (name: string, text: string) => ({
    name,
    version: 1,
    reason: expect.stringContaining(text),
  });
  expect(await fleet.check(orderOf({ open: {}, shipped: {} }))).toMatchObject({
    checked: 4,
    stuck: 3,
    states: [
      {
        type: 'order',
        states: ['paid'],
        count: 2,
        examples: [example('order-2', 'the state paid'), example('order-3', 'the state paid')],
      },
      { states: ['shipped'], count: 1, examples: [example('order-1', 'the timer')] },
    ],
  });
});

test('tries migrate, runs no action, and changes nothing', async () => {
  const { fleet, pass } = await withOrders('pay', 'stay');
  const ran: string[] = [];
  const audit = createMachine({ entry: () => void ran.push('entry') });
  const next = (migrate: (old: any) => unknown) =>
    orderOf({ open: {}, settled: { invoke: { src: 'audit' } } }, { version: 2, migrate }, { audit });
  await pass(120_000);
  const before = (await fleet.status()).sequence;
  const good = await fleet.check(
    next(async ({ value }) => ({ value: value === 'paid' ? 'settled' : value })),
  );
  const forgetful = await fleet.check(next(() => ({})));
  const throwing = await fleet.check(next(({ context }) => context.items.length));
  expect([good.stuck, forgetful.stuck, throwing.stuck]).toEqual([0, 1, 2]);
  expect(throwing.states[0]?.examples[0]?.reason).toContain('length');
  expect([ran, (await fleet.status()).sequence]).toEqual([[], before]);
  expect(before).toBeGreaterThan(0);
});

test('finds instances of a higher version, and inputs that the new schema refuses', async () => {
  const newer = orderOf(first, { version: 2 });
  const { fleet, pass } = await fleetWith(newer.handle());
  await fleet.submit(newer);
  await fleet.submit(newer, { item: 7 }, { delayMs: 60_000 });
  await pass(1_000);
  const { states } = await fleet.check(orderOf(first, { input: z.object({ item: z.string() }) }));
  expect(states).toMatchObject([
    { states: ['open'], examples: [{ version: 2, reason: expect.stringContaining('stored by version 2') }] },
    { states: [], examples: [{ version: null, reason: expect.stringContaining('input.item') }] },
  ]);
});

test('covers child machines, inside the instance and as tasks', async () => {
  const childOf = (state: string) => createMachine({ initial: state, states: { [state]: {} } });
  const codeOf = (inner: string, outer: string) => {
    const parcel = defineMachine('parcel', childOf(outer));
    const payment = createMachine({
      invoke: [{ id: 'card', src: childOf(inner) }, { src: fromTask(parcel) }],
    });
    return [orderOf({ open: { invoke: { src: 'payment' } } }, {}, { payment }), parcel] as const;
  };
  const [order, parcel] = codeOf('charging', 'packing');
  const { fleet, pass } = await fleetWith(order.handle(), parcel.handle());
  await fleet.submit(order);
  await pass(1_000);
  expect(await fleet.check(order)).toMatchObject({ checked: 2, stuck: 0 });
  expect((await fleet.check(codeOf('billing', 'boxing')[0])).states).toMatchObject([
    {
      type: 'order',
      examples: [{ reason: expect.stringContaining('the state charging in the actor card') }],
    },
    { type: 'parcel', states: ['packing'] },
  ]);
});

test('reads every page, and keeps five examples', async () => {
  const order = orderOf(first);
  const { fleet } = await fleetWith();
  const inputs = Array.from({ length: 1_000 }, (_, i) => ({ item: i % 2 === 0 ? 'tea' : 7 }));
  await fleet.submitMany(order, inputs);
  await fleet.submitMany(order, [...inputs.slice(0, 100), {}]);
  const input = z.object({ item: z.string() });
  const { checked, states } = await fleet.check(orderOf(first, { input }));
  const reasons = states[0]?.examples.map(({ reason }) => reason);
  expect([checked, states[0]?.count, reasons?.length, new Set(reasons).size]).toEqual([1_101, 551, 5, 2]);
});

test('rejects a type that is no machine, and stops at its signal', async () => {
  const { fleet, order } = await withOrders('pay');
  await expect(fleet.check(defineTask('scan') as any)).rejects.toMatchObject({ code: 'INVALID' });
  await expect(fleet.check(order, { signal: AbortSignal.abort('stop') })).rejects.toBe('stop');
});
