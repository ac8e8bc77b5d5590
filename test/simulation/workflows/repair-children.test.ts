/** Retrying failed children and their parents, with real handlers. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineTask, type Fleet, type Handler } from '../../../src/index.ts';
import { defineMachine, fromTask } from '../../../src/machines/index.ts';
import { SeededRandom } from '../../../src/simulation/index.ts';
import { MINUTE, stage } from '../support/workflow-stage.ts';
import { seedsOf } from '../../support/sample.ts';

/** `top` calls `middle`, which calls a list of `pay`. Odd payments fail during the outage. */
async function outage(count: number, options: (i: number) => object = () => ({})) {
  const bank = { isDown: true, paid: [] as unknown[] };
  const tasks: Record<string, Handler> = {
    top: (_, { call }) => call('order', { type: 'middle' }),
    middle: (_, { call }) =>
      call(
        'pay',
        Array.from({ length: count }, (_each, i) => ({
          type: 'pay',
          payload: i,
          maxRetries: 0,
          ...options(i),
        })),
      ),
    pay: ({ payload }) => {
      if (bank.isDown && Number(payload) % 2 === 1) throw new Error('the bank is down');
      bank.paid.push(payload);
      return payload;
    },
  };
  const staged = await stage(tasks, { slots: 64 });
  const { id, status } = await staged.outcome('top');
  expect(status).toBe('failed');
  bank.isDown = false;
  return { ...staged, bank, id };
}

const orders = [
  ['top', 'middle', 'pay'],
  ['top', 'pay', 'middle'],
  ['middle', 'top', 'pay'],
  ['middle', 'pay', 'top'],
  ['pay', 'top', 'middle'],
  ['pay', 'middle', 'top'],
];
const ways: Record<string, (fleet: Fleet, type: string, ids: readonly string[]) => Promise<unknown>> = {
  singly: (fleet, _, ids) => Promise.all(ids.map((id) => fleet.retry(id))),
  'in bulk': (fleet, type) => fleet.retryMany({ type }),
};

test.each(orders.flatMap((order) => Object.keys(ways).map((way) => [order.join(', '), way])))(
  'retrying %s %s completes every child once, with or without pauses',
  async (order, way) => {
    for (const pauseMs of [0, MINUTE]) {
      const { fleet, bank, id, pass } = await outage(4, (i) =>
        i === 1 ? { name: 'first' } : { idempotencyKey: `pay-${i}` },
      );
      const { tasks } = await fleet.tasks({ status: 'failed' });
      for (const type of order.split(', ')) {
        const ids = tasks.filter((task) => task.type === type).map((task) => task.id);
        await ways[way]?.(fleet, type, ids);
        await pass(pauseMs);
      }
      expect(await fleet.handle(id).result()).toEqual([0, 1, 2, 3]);
      expect([bank.paid.toSorted(), (await fleet.tasks({ type: 'pay' })).total]).toEqual([[0, 1, 2, 3], 4]);
    }
  },
);

test.each(seedsOf({ large: 4, small: 2 }))(
  'retries at random moments of an outage complete every child once (seed %i)',
  async (seed) => {
    const { fleet, bank, id, pass, report } = await outage(6);
    const random = new SeededRandom(seed);
    const oneOf = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)] as T;
    const { tasks } = await fleet.tasks({ status: 'failed' });
    for (let i = 0; i < 60; i += 1) {
      bank.isDown = random.next() < 0.9;
      const task = oneOf(tasks);
      const options = { skip: random.next() < 0.3, onWarning: () => undefined };
      await (
        random.next() < 0.5 ? fleet.retryMany({ type: task.type }) : fleet.retry(task.id, options)
      ).catch((error: unknown) => expect(error).toMatchObject({ code: 'CONFLICT' }));
      await pass(oneOf([0, 1, 3, 10, 1_000]));
    }
    bank.isDown = false;
    await pass(MINUTE);
    await fleet.retryMany({ type: 'top' });
    expect(await fleet.handle(id).result()).toEqual([0, 1, 2, 3, 4, 5]);
    expect([bank.paid.length, (await fleet.tasks({})).total, report().problems]).toEqual([6, 8, []]);
  },
);

test('one bulk retry of everything counts parents and children', async () => {
  const { fleet, id } = await outage(4);
  expect(await fleet.retryMany({ all: true })).toMatchObject({ count: 4 });
  expect(await fleet.handle(id).result()).toEqual([0, 1, 2, 3]);
});

test('a retry whose descendants exceed one entry retries them all', async () => {
  let isDown = true;
  const list = (type: string) => Array.from({ length: 20 }, () => ({ type, maxRetries: 0 }));
  const { fleet, outcome } = await stage(
    {
      top: async (_, { call }) => (await call('all', list('middle'))).flat().length,
      middle: (_, { call }) => call('all', list('leaf')),
      leaf: () => (isDown ? Promise.reject(new Error('down')) : 1),
    },
    { slots: 64, settings: { entryEventsMax: 100 } },
  );
  const { id } = await outcome('top');
  isDown = false;
  const { sequence } = await fleet.status();
  await fleet.retry(id);
  expect((await fleet.status()).sequence - sequence).toBeGreaterThan(3);
  expect(await fleet.handle(id).result()).toBe(400);
});

test('a bulk retry skips and counts a child whose parent has gone on, and a single retry warns', async () => {
  const { fleet, pass } = await stage({
    parent: async (_, { call, receive }) => {
      await call('pay', { type: 'pay', maxRetries: 0 }).catch(() => null);
      return receive('paid by hand');
    },
    pay: () => Promise.reject(new Error('the bank is down')),
  });
  await fleet.submit({ type: 'parent' });
  await pass(MINUTE);
  for (const dryRun of [true, false])
    expect(await fleet.retryMany({ type: 'pay' }, { dryRun })).toMatchObject({ count: 0, skipped: 1 });
  const id = (await fleet.tasks({ type: 'pay' })).tasks[0]?.id ?? '';
  const { retryAdvice } = await fleet.task(id);
  const warnings: string[] = [];
  await fleet.retry(id, { onWarning: (warning) => warnings.push(warning) });
  expect(warnings).toEqual([expect.stringContaining('has gone on without it')]);
  expect(retryAdvice).toEqual({ allows: 'any', text: warnings[0] });
});

test.each([
  ['pay', 'order'],
  ['order', 'pay'],
])("retrying %s and then %s gives a machine its actor's result", async (...types) => {
  let [isDown, paid] = [true, 0];
  const pay = defineTask('pay', { defaults: { maxRetries: 0 } });
  const machine = createMachine(
    {
      initial: 'paying',
      states: { paying: { invoke: { id: 'pay', src: 'pay', onDone: 'paid' } }, paid: { type: 'final' } },
    },
    { actors: { pay: fromTask(pay) } },
  );
  const order = defineMachine('order', machine, { defaults: { maxRetries: 0 } });
  const { fleet, pass } = await stage([
    order.handle(),
    pay.handle(() => (isDown ? Promise.reject(new Error('the bank is down')) : (paid += 1))),
  ]);
  const { id, status } = await (await fleet.submit(order)).outcome();
  isDown = false;
  for (const type of types) {
    await fleet.retryMany({ type });
    await pass(MINUTE);
  }
  expect([status, await fleet.handle(id).status(), paid]).toEqual(['failed', 'completed', 1]);
});
