/** A submit that repeats the name and payload of a completed workflow or machine. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { archiveFleet, eager } from '../archive/support/fleet.ts';
import { MINUTE, SECOND } from '../simulation/support/value-fleet.ts';

const refused = { code: 'ALREADY_ENDED', message: expect.stringMatching(/once: true.*once: false/) };
const name = 'purchase';

test.each([
  ['in memory', {}, 1],
  ['cold', { coldAfterMs: SECOND, warmBytes: 1 }, 3_000],
  ['large', {}, 20_000],
  ['archived', eager, 100],
])('is refused while the run is %s, unless it says once', async (_, mode, length) => {
  const { fleet, order, charges, pass } = await archiveFleet({ mode });
  const [item, other] = ['a', 'b'].map((letter) => letter.repeat(length));
  const submit = async (payload, options = {}) => {
    const task = await fleet.submit(order, payload, { name, ...options });
    await task.result();
    await pass(MINUTE);
    return task.id;
  };
  const first = await submit({ item, count: 1 }, { idempotencyKey: 'k' });
  await expect(submit({ item, count: 1 })).rejects.toMatchObject(refused);
  await expect(submit({ item, count: 1 }, { idempotencyKey: 'new' })).rejects.toMatchObject(refused);
  if (length < 20_000) await expect(submit({ count: 1, item })).rejects.toMatchObject(refused);
  expect(await submit({ item, count: 1 }, { idempotencyKey: 'k' })).toBe(first);
  expect(await submit({ item, count: 1 }, { once: true })).toBe(first);
  expect(charges).toHaveLength(1);
  await submit({ item, count: 1 }, { once: false });
  await submit({ item, count: 1 }, { replaces: true });
  await submit({ item: other, count: 1 });
  expect(charges).toHaveLength(4);
});

test.each([
  ['cold', { coldAfterMs: SECOND, warmBytes: 1 }],
  ['archived', eager],
])('is refused for a machine that is %s, but not with orStart or once: false', async (_, mode) => {
  const states = { open: { after: { 1: 'paid' } }, paid: { type: 'final' } };
  const payment = defineMachine('payment', createMachine({ initial: 'open', states }));
  const { fleet, pass } = await archiveFleet({ mode, machines: [payment.handle()] });
  const input = { item: 'a'.repeat(3_000) };
  await (await fleet.submit(payment, input, { name })).result();
  await pass(MINUTE);
  await expect(fleet.submit(payment, input, { name })).rejects.toMatchObject(refused);
  await (await fleet.submit(payment, input, { name, once: false })).result();
  await fleet.named(payment, name).send({ type: 'look' }, { orStart: input });
});

test('is not refused for a plain task, a cancelled run, a child, orStart, or a type with once: false', async () => {
  const sync = defineTask('sync');
  const [wait, parent] = [defineWorkflow('wait'), defineWorkflow('parent')];
  const again = defineWorkflow('again', { defaults: { once: false } });
  const machines = [
    sync.handle(() => null),
    wait.handle((_, { receive }) => receive('go')),
    parent.handle((_, { call }) => call('child', { type: 'order', payload: 1, name })),
    again.handle((_, { step }) => step('work', () => null)),
  ];
  const { fleet, charges, pass, events } = await archiveFleet({ mode: {}, machines });
  for (let round = 0; round < 2; round += 1) {
    await (await fleet.submit(sync, null, { name })).result();
    await (await fleet.submit(wait, null, { name: 'cancelled' })).cancel({ force: true });
    await (await fleet.submit(parent)).result();
    await fleet.named(wait, name).send('go', { orStart: null });
    await (await fleet.submit({ type: 'again', name })).result();
    await (await fleet.submit(again, null, { name })).result();
    await pass(SECOND);
  }
  expect([charges.length, events('task.submitted').length]).toEqual([2, 14]);
});

test('compares the payload with which a chain has begun, and also refuses a start', async () => {
  const [laps, starter] = [defineWorkflow('laps'), defineWorkflow('starter')];
  const machines = [
    laps.handle(({ payload }, { continueAsNew }) => (payload < 2 ? continueAsNew(payload + 1) : null)),
    starter.handle((_, { start }) =>
      start('laps', laps.task(0, { name })).then(null, (error: unknown) => error.code),
    ),
  ];
  const { fleet } = await archiveFleet({ mode: {}, machines });
  await (await fleet.submit(laps, 0, { name })).result();
  await expect(fleet.submit(laps, 0, { name })).rejects.toMatchObject(refused);
  expect(await (await fleet.submit(starter)).result()).toBe('ALREADY_ENDED');
  await fleet.submit(laps, 2, { name });
});
