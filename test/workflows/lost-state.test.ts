/** State that a step's saved result lacks is reported in the first run, before a replay can miss it. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask } from '../../src/index.ts';
import { findingsIn } from '../../src/sdk/steps/syntax/handler-text.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';

const stepAssignmentsIn = (source) => findingsIn(source).assignments;
const variablesIn = (source) => stepAssignmentsIn(source).map(({ variable }) => variable);
const around = (body) => `async ({ payload }, { step }) => { ${body} }`;

test.each([
  ['let x', 'x = await pay()'],
  ['let x = 0', 'x += 1'],
  ['let x', '({ id: x } = await pay())'],
  ['const x = {}', 'x.payment.status = "paid"'],
  ['const x = {}', 'x[key]++'],
  ['const x = {}', 'delete x.debt'],
  ['const x = []', 'x.push(release)'],
  ['const x = {}', 'Object.assign(x, { isPaid: true })'],
  ['const x = new Map()', 'rows.forEach((row) => x.set(row.id, row))'],
])('%s is lost by %s', (declaration, change) => {
  expect(
    stepAssignmentsIn(around(`${declaration}; await step('pay', async () => { ${change} }); return x`)),
  ).toEqual([{ step: "'pay'", variable: 'x' }]);
});

test.each([
  'async work(_, context) { let x; await context.step("a", function () { x = 1 }); return x }',
  'async function (_, { step: s }) { let x; await s("a", () => x = this.#id); await s("b", () => use(x, import.meta.url)) }',
  'async (_, { step }) => { let x; const pay = () => { x = 1 }; await step("a", pay); return x }',
  'async (_, { step }) => { let x; await step("a", pay); return x; function pay() { x = 1 } }',
  'async (x, context) => { const { step } = context; await step("a", () => { x.payload.paid = true }); return x }',
])('the assignment is found in %s', (source) => {
  expect(variablesIn(source)).toEqual(['x']);
});

test.each([
  'await step("a", () => { calls += 1 }); return calls',
  'let x; await step("a", () => { let x; x = 1; return x }); return x',
  'let tries = 0; await step("a", () => send(tries++))',
  'let x = 0; x += await step("a", () => x + 1); return x',
  'let x = {}; x = await step("a", () => { x.paid = true; return x }); return x',
  'let db; await step("a", () => (db ??= connect()).query()); await step("b", () => (db ??= connect()).query())',
  'const db = connect(); await step("a", () => db.set("a", 1)); return db.name',
  'const queue = connect(); await step("a", async () => { await queue.push(1) }); return queue.name',
  'await step("a", () => { table[payload.id] = payload.name }); return payload',
  'let x; other("a", () => { x = 1 }); return x',
  'let i = 0; while (i < 3) await step("a" + i++, () => 1)',
  'const x = {}; await step("a", () => Object.assign({}, x)); await step("b", step); return x',
  '[native code]',
])('nothing is lost in %s', (body) => {
  expect(variablesIn(around(body))).toEqual([]);
});

async function warningsOf({ fleet, outcome }) {
  const { id, status } = await outcome('work');
  expect(status).toBe('completed');
  const log = await logOf(fleet.handle(id));
  return log.match(/warning: [^;]*/g) ?? [];
}

test.each([
  ['a function', (work) => ({ work })],
  ['a typed handler', (work) => [defineTask('work').handle(work)]],
  ['a listed handler', (handler) => [{ type: 'work', handler, version: 2 }]],
])('%s that sets a variable in a step is warned of once', async (_name, tasksOf) => {
  const simulation = await stage(
    tasksOf(async (_, { step }) => {
      let isPaid = false;
      await step('pay', () => (isPaid = true));
      return isPaid;
    }),
  );
  expect(await warningsOf(simulation)).toEqual([expect.stringMatching(/pay.* changes the variable isPaid/)]);
  expect(await warningsOf(simulation)).toEqual([]);
});

test('a result that loses a getter is warned of, unless a schema rebuilds it', async () => {
  class Invoice {
    due = 0;
    get isPaid() {
      return this.due === 0;
    }
  }
  class Reminder extends Invoice {}
  const schema = z.object({ due: z.number() }).transform((fields) => Object.assign(new Invoice(), fields));
  const simulation = await stage({
    work: async (_, { step }) => {
      await step('standard', () => [new Map(), new URL('nats://a'), Buffer.of(1), new Error('no')]);
      await step('rebuilt', () => new Invoice(), { schema });
      await step('load', () => ({ rows: [new Reminder(), new Reminder()] }));
    },
  });
  expect(await warningsOf(simulation)).toEqual([expect.stringMatching(/step load .* undefined: isPaid$/)]);
});

test.each([
  ['begins from saved', true, 1],
  ['is rebuilt by the replay', false, 0],
])('a sum that %s', async (_name, isResumed, warnings) => {
  const { fleet, pass } = await stage({
    till: async (_, { saved, save, receive }) => {
      let total = isResumed ? (saved.total ?? 0) : 0;
      for (const i of [1, 2]) await save('total', (total += await receive(`sale-${i}`)));
    },
  });
  const task = await fleet.submit({ type: 'till' });
  for (const amount of [5, 7]) await pass(60_000).then(() => task.send(amount));
  expect((await logOf(task)).match(/counts them twice/g) ?? []).toHaveLength(warnings);
});
