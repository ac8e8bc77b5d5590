/** What a schema fills in is the same in every attempt. */
import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { z } from 'zod';
import { defineActor, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { KeptDefaults } from '../../src/values/kept-defaults.ts';
import { received } from '../../src/values/standard-schema.ts';
import { MINUTE, SECOND, valueFleet } from '../simulation/support/value-fleet.ts';

const LEDGER_TIME = Date.UTC(2001, 0, 1);
let count = 0;
const payout = z.object({ id: z.uuid().default(randomUUID), currency: z.string().default('EUR') });

/** One attempt's validation, with the record of an earlier one. */
async function attemptWith(schema, input, stored?) {
  const warnings = [];
  const attempt = { now: () => LEDGER_TIME, warn: (text) => warnings.push(text) };
  const defaults = new KeptDefaults({ attempt, stored: () => stored });
  const output = await defaults.receive('payload', schema, input, () => received(schema, input, 'payload'));
  return { output, record: structuredClone(defaults.takeRecord()?.value), warnings };
}

test.each([
  ['an id', randomUUID],
  ['a count', () => (count += 1)],
  ['the clock itself', Date.now],
  ['a date', () => new Date()],
  ['the year', () => new Date().getFullYear()],
  ['a later time', () => Date.now() + 1e10],
  ['a day of Temporal', () => Temporal.Now.plainDateISO()],
  ['the time of another clock', () => ({ at: new Date(LEDGER_TIME).toISOString() })],
])('%s is stored, also in a frozen list', async (_, make) => {
  let isLater = false;
  const item = z
    .object({ made: z.any().default(make) })
    .transform((each) => (isLater ? { made: 'other' } : each));
  const schema = z.object({ items: z.array(item.readonly()).readonly() });
  const first = await attemptWith(schema, { items: [{}, {}] });
  expect(Object.keys(first.record)).toEqual(['payload.items.0.made', 'payload.items.1.made']);
  isLater = true;
  expect(await attemptWith(schema, { items: [{}, {}] }, first.record)).toEqual({
    ...first,
    record: undefined,
  });
});

test('constants, given values and what follows from them are not stored, and the clock is left as it was', async () => {
  const clock = [Date, Date.now, Math.random];
  const schema = payout
    .extend({ tags: z.array(z.string()).default([]), since: z.date().default(new Date(0)), day: z.string() })
    .transform((each) => ({ ...each, due: new Date(each.day) }));
  for (const day of ['1990-01-01', '1991-01-01', '1991-01-01']) {
    const { output, record } = await attemptWith(schema, { id: randomUUID(), day });
    expect([output.due, record]).toEqual([new Date(day), undefined]);
    output.tags.push('changed by the handler');
  }
  expect([Date, Date.now, Math.random]).toEqual(clock);
});

test('a constant beside a default that reads the clock is not stored once the sender gives that', async () => {
  const schema = z.object({
    year: z.number().default(() => new Date().getFullYear()),
    unit: z.string().default('EUR'),
  });
  expect((await attemptWith(schema, {})).record).toHaveProperty(['payload.year']);
  expect((await attemptWith(schema, { year: 1 })).record).toBeUndefined();
  expect(Object.keys((await attemptWith(schema, {})).record)).toEqual(['payload.year']);
});

test('an instance of a class is reported', async () => {
  class Key {
    text = randomUUID();
  }
  const { record, warnings } = await attemptWith(z.object({ key: z.any().default(() => new Key()) }), {});
  expect([record, warnings]).toEqual([undefined, [expect.stringContaining('payload.key')]]);
});

/** `pay` loses the reply to its first use of each label. */
function bank() {
  const keys = new Map();
  const pay = (label, { id }) => {
    if (keys.getOrInsert(label, []).push(id) === 1) throw new Error('socket hang up');
  };
  const distinct = () =>
    Object.fromEntries(Array.from(keys, ([label, ids]) => [label, [ids.length, new Set(ids).size]]));
  return { pay, distinct };
}

test('a plain task has the same defaults in every attempt, and stores no constant', async () => {
  const { pay, distinct } = bank();
  const type = defineTask('payout', { payload: payout });
  const { fleet, state, pass } = await valueFleet({
    machines: [type.handle(({ name, payload }) => pay(name, payload))],
  });
  const filled = await fleet.submit(type, {}, { name: 'filled' });
  const given = await fleet.submit(type, { id: randomUUID() }, { name: 'given' });
  await pass(SECOND / 10);
  expect([filled, given].map(({ id }) => state.tasks.get(id).durable?.saved.size)).toEqual([1, undefined]);
  await pass(MINUTE);
  expect(distinct()).toEqual({ filled: [2, 1], given: [2, 1] });
});

test('a workflow and a method replay with the same defaults', async () => {
  const seen = { workflow: [], method: [] };
  const child = defineTask('child', { result: payout });
  const flow = defineWorkflow('flow', { payload: payout, messages: payout });
  const run = async ({ payload }, { step, receive, call, start, outcome, sleep }) => {
    const { id } = await start('other', child.task(null, { name: 'other' }));
    const values = [
      payload,
      await receive('message'),
      await step('load', () => ({}), { schema: payout }),
      ...(await call('children', [child.task(null), child.task(null)])),
      (await outcome('end', { type: child, name: 'other' })).result,
    ];
    seen.workflow.push([id, ...values.map((each) => each.id)]);
    await sleep('rest', MINUTE);
  };
  const pay = ({ sleep }, { id }) => (seen.method.push(id), sleep('rest', 5 * SECOND));
  const wallet = defineActor('wallet', { state: () => ({}), methods: { pay }, schemas: { pay: payout } });
  const machines = [flow.handle(run), child.handle(() => ({})), wallet.handle()];
  const { fleet, pass } = await valueFleet({ machines });
  const task = await fleet.submit(flow, {});
  await task.send({});
  for (const _ of [1, 2]) await fleet.actor(wallet, 'a').call('pay', {});
  await pass(MINUTE);
  expect((await task.outcome()).status).toBe('completed');
  const [[first, ...replays], [a, , b]] = [seen.workflow, seen.method];
  expect([new Set(first).size, replays, seen.method]).toEqual([7, [first], [a, a, b, b]]);
  expect(a).not.toBe(b);
});

test("a machine's actions get the same input and events after a failure", async () => {
  const { pay, distinct } = bank();
  const count = assign({ paid: ({ context }) => context.paid + 1 });
  const machine = createMachine({
    context: ({ input }) => ({ ...input, paid: 0 }),
    entry: ({ context }) => pay('input', context),
    on: { pay: { actions: [({ event }) => pay(event.label, event), count] } },
  });
  const events = payout.extend({ type: z.literal('pay'), label: z.string() });
  const type = defineMachine('payer', machine, { input: payout, events, defaults: { maxRetries: 9 } });
  const { fleet, pass } = await valueFleet({ machines: [type.handle()] });
  const payer = fleet.named(type, 'a');
  for (const label of ['a', 'b']) await payer.send({ type: 'pay', label }, { orStart: {} });
  await pass(MINUTE);
  expect(distinct()).toEqual({ input: [2, 1], a: [2, 1], b: [2, 1] });
  expect((await payer.snapshot()).context.paid).toBe(2);
});
