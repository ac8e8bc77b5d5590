/** The patterns of the workflows guide: a saga, a timeout, a cleanup, a long conversation and a deployment. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow, type TaskHandler, type Handler } from 'conclave';
import { simulateFleet } from 'conclave/testing';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

async function fleetOf(...tasks: TaskHandler[]) {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', tasks });
  return { ...simulation, fleet: await simulation.connectFleet() };
}

test('a saga that cannot ship refunds once, and fails', async () => {
  const effects: string[] = [];
  const charge = (_order: unknown, _key: string) => effects.push('charge');
  const refund = (_order: unknown, _key: string) => effects.push('refund');
  const ship = (_order: unknown) =>
    Promise.reject(Object.assign(new Error('no such address'), { status: 422 }));
  const order = { id: 17 };
  const booking = defineWorkflow('order');
  const saga = booking.handle(async (_, { step }) => {
    await step('charge', () => charge(order, `charge-${order.id}`), {
      undo: () => refund(order, `refund-${order.id}`),
    });
    await step('ship', () => ship(order), { commits: true });
  });
  const { fleet } = await fleetOf(saga);
  expect((await (await fleet.submit({ type: 'order' })).outcome()).status).toBe('failed');
  expect(effects).toEqual(['charge', 'refund']);
});

test('a declined card is charged once', async () => {
  class CardDeclined extends Error {}
  const subscription = defineWorkflow('subscription', { errors: { CardDeclined } });
  const handler = subscription.handle((_, { step }) =>
    step('charge', ({ attempt }) => Promise.reject(new CardDeclined(`try ${attempt}`))).catch(String),
  );
  const { fleet } = await fleetOf(handler);
  expect(await (await fleet.submit(subscription)).result()).toBe('Error: try 1');
});

test.each([
  ['23503', 'Error: try 1'],
  ['57P01', 'deleted'],
])('a query that fails ten times with the code %s ends with %s', async (code, result) => {
  class DatabaseError extends Error {
    readonly code: string | undefined = code;
  }
  // Codes of class 23 are violated constraints. For other errors, `undefined` keeps the usual pause.
  const retryAfter = (error: unknown) =>
    error instanceof DatabaseError && error.code?.startsWith('23') ? false : undefined;
  const deletion = defineWorkflow('deletion', { steps: { retryAfter } });
  const handler = deletion.handle((_, { step }) =>
    step('delete', ({ attempt }) => {
      if (attempt <= 10) throw new DatabaseError(`try ${attempt}`);
      return 'deleted';
    }).catch(String),
  );
  const { fleet } = await fleetOf(handler);
  expect(await (await fleet.submit(deletion)).result()).toBe(result);
});

test('a type moves to defineWorkflow beside its old handler', async () => {
  const run: Handler = (_, { receive }) => receive('paid');
  const orderV1 = defineWorkflow('order').handle(run);
  const orderV2 = defineWorkflow('order', { version: 2 }).handle(run);
  const tasks = [orderV1, orderV2];
  const { fleet, joinFleet, pass } = await fleetOf();
  const old = await joinFleet({ id: 'old', tasks: [orderV1] });
  const begun = await fleet.submit({ type: 'order' });
  await pass(HOUR);
  await old.leave();
  await joinFleet({ id: 'new', tasks });
  const later = await fleet.submit({ type: 'order' });
  for (const task of [begun, later]) await task.send('paid');
  expect([await begun.result(), await later.result()]).toEqual(['paid', 'paid']);
});

test('a quote that takes a day times out', async () => {
  const quote = defineWorkflow('quote');
  const buyer = defineWorkflow('buy').handle(async ({ payload: order }, { call, receive, sleep }) => {
    const winner = await Promise.race([
      call('quote', quote.task(order)),
      receive('stop', { type: 'stop' }).then(() => 'stopped'),
      sleep('limit', HOUR).then(() => 'too late'),
    ]);
    return winner;
  });
  const { fleet } = await fleetOf(
    buyer,
    quote.handle((_, { sleep }) => sleep('think', DAY)),
  );
  expect(await (await fleet.submit({ type: 'buy' })).result()).toBe('too late');
});

test('a rented machine is destroyed after a cancellation', async () => {
  const machines = new Set<string>();
  const create = (machine: string) => void machines.add(machine);
  const destroy = (machine: string) => machines.delete(machine);
  const rent = defineWorkflow('rent', { cleanupMs: HOUR });
  const renter = rent.handle(async ({ id }, { step, sleep, undoAll }) => {
    await step('create', () => create(id), { undo: () => destroy(id) });
    await sleep('use', DAY);
    await undoAll();
  });
  const { fleet, pass } = await fleetOf(renter);
  const task = await fleet.submit(rent);
  await pass(HOUR);
  expect(machines.size).toBe(1);
  await task.cancel();
  expect([(await task.outcome()).status, machines.size]).toEqual(['cancelled', 0]);
});

test('a conversation continues in a successor, under the same id', async () => {
  const model = { answer: (summary: string, text: string) => `${Number(summary) + text.length}` };
  const chat = defineWorkflow('chat', {
    payload: z.string(),
    messages: z.object({ type: z.literal('say'), text: z.string() }),
  });
  const talker = chat.handle(async ({ payload }, { receive, step, continueAsNew }) => {
    let summary = payload;
    for (let turn = 0; turn < 100; turn += 1) {
      const said = await receive(`said-${turn}`, { timeoutMs: DAY });
      if (said === null) return summary;
      summary = await step(`answer-${turn}`, () => model.answer(summary, said.text));
    }
    return continueAsNew(summary);
  });
  const { fleet } = await fleetOf(talker);
  const task = await fleet.submit(chat, '0');
  await Promise.all(Array.from({ length: 150 }, () => task.send({ type: 'say', text: 'x' })));
  expect(await task.result()).toBe('150');
});

test('a new step runs only in the tasks that the new version starts', async () => {
  const checked: string[] = [];
  const checkFraud = (id: string) => checked.push(id);
  const before = defineWorkflow('checkout').handle((_, { receive }) => receive('paid'));
  const checkout = defineWorkflow('checkout', { version: 2 });
  const after = checkout.handle(async ({ id, startVersion }, { step, receive }) => {
    if (startVersion >= 2) await step('fraud', () => checkFraud(id));
    return receive('paid');
  });
  const { fleet, pass, joinFleet } = await fleetOf(before);
  const old = await fleet.submit({ type: 'checkout' });
  await pass(1_000);
  const recent = await fleet.submit(checkout);
  await joinFleet({ id: 'bob', tasks: [after] });
  for (const task of [fleet.handle(old.id, checkout), recent]) {
    await task.send('yes');
    expect(await task.outcome()).toMatchObject({ result: 'yes', agent: 'bob' });
  }
  expect(checked).toEqual([recent.id]);
});

test('a workflow reminds, cancels and awaits a task that is not its child', async () => {
  const seen: unknown[] = [];
  const trial = defineWorkflow('trial');
  const user = trial.handle(async (_, { receive, step }) => {
    const message = await receive('first');
    await step('note', () => seen.push(message));
    await receive('second');
  });
  const closer = defineWorkflow('close').handle(async (_, { send, sleep, cancel, outcome }) => {
    const other = { type: trial, name: 'trial-17' };
    await send('warn', other, { type: 'ending' }, { delayMs: 6 * DAY, reminder: 'warning' });
    await sleep('week', 7 * DAY);
    await cancel('stop', other);
    const { status } = await outcome('stopped', other);
    return status;
  });
  const { fleet, pass } = await fleetOf(user, closer);
  await fleet.submit(trial, null, { name: 'trial-17', once: true });
  const task = await fleet.submit({ type: 'close' });
  await pass(5 * DAY);
  expect(seen).toEqual([]);
  expect([await task.result(), seen]).toEqual(['cancelled', [{ type: 'ending' }]]);
});
