/** State that a step's saved result lacks is reported in the first run, before a replay can miss it. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask } from '../../src/index.ts';
import { findingsIn } from '../../src/sdk/steps/syntax/handler-text.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';

const stepAssignmentsIn = (source) =>
  (findingsIn(source)?.warnings ?? []).flatMap((text) => {
    const [, step, variable] = /^step (.*) changes the variable (\w+)/.exec(text) ?? [];
    return step === undefined ? [] : { step, variable };
  });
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
  'async (_, { step }) => { let x = 0; const add = (n) => (x += n); await step("a", () => add(5)); return x }',
  'async (_, { step }) => { let x = 0; const show = () => x; await step("a", () => show(x++)); return show() }',
  'async ({ order }, { step }) => { for (const x of order.lines) await step(x0, () => { x.price = 5 }); return order }',
  'async ({ order }, { step }) => { await step("a", () => { for (const x of order.lines) x.price = 5 }); return order }',
  'async ({ lines }, { step }) => { await step("a", () => lines.forEach((x) => x.count++)); return lines }',
  'async ({ lines }, { step }) => { const x = lines.find(isOpen); await step("a", () => x.count++); return lines }',
  'async (_, { step }) => { let x; const id = () => (x ??= step("new", () => add())); for (const m of ms) await step(m, () => id()) }',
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
  'const sum = () => { let x = 0; const add = () => x++; add(); return x }; await step("a", sum); return sum()',
  'for (const x of payload) await step("a", () => { x.price = 5 })',
  'await step("a", () => { const x = { ...payload }; x.price = 5; return x }); return payload',
  'let x; const id = () => (x ??= step("new", () => 1)); await id(); await id()',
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
      await step('error', () => [new Error('no')]);
      await step('rebuilt', () => new Invoice(), { schema });
      await step('load', () => ({ rows: [new Reminder(), new Reminder()] }));
    },
  });
  expect(await warningsOf(simulation)).toEqual([expect.stringMatching(/step load .* undefined: isPaid$/)]);
});

test.each([
  ['Date', () => new Date(0)],
  ['Set', () => new Set([1])],
  ['Map', () => new Map()],
  ['Buffer', () => Buffer.of(1)],
  ['URL', () => new URL('nats://a')],
])('a result with a %s is warned of once, unless it has a schema', async (name, make) => {
  const simulation = await stage({
    work: async (_, { step }) => {
      await step('checked', make, { schema: z.unknown() });
      for (const i of [1, 2]) await step(`load-${i}`, () => ({ rows: [make(), make()] }));
    },
  });
  expect(await warningsOf(simulation)).toEqual([
    expect.stringContaining(`step load-1 holds a value of the class ${name}`),
  ]);
});

class Rejected {
  reason = 'no';
}
const bids = [{ id: 1 }];

test.each([
  ['compares by identity', async (_, { step }) => (await step('pick', () => bids[0])) === bids[0]],
  ['compares by identity', async (_, { step }) => bids.indexOf(await step('pick', () => bids[0]))],
  ['compares by identity', async (_, { step }) => (await step('pick', () => bids)).includes(bids[0])],
  ['loses its class', async (_, { step }) => (await step('pick', () => new Rejected())) instanceof Rejected],
  ['is null instead', async (_, { step }) => (await step('pick', () => bids[1])) === undefined],
  [null, async (_, { step }) => (await step('pick', () => bids[0].id)) === bids[0].id],
  [null, async (_, { step }) => (await step('pick', () => [1])).includes(bids[0].id)],
  [null, async (_, { step }) => (await step('pick', () => new RangeError('no'))) instanceof RangeError],
  [null, async (_, { step }) => (await step('pick', () => bids[1])) === null],
])('a comparison that the copy of a result fails is warned of (%s): %s', async (text, work) => {
  expect(await warningsOf(await stage({ work }))).toEqual(
    text === null ? [] : [expect.stringContaining(text)],
  );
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

test('a loop that continues from its checkpoint is not taken for changed code', async () => {
  const rows = [];
  const { fleet } = await stage({
    work: async ({ attempt }, { saved, save, step }) => {
      for (let i = Number(saved.next ?? 0); i < 3; i += 1) {
        if (i === 2 && attempt === 1) throw new Error('down');
        await step(`row-${i}`, () => rows.push(i));
        await save('next', i + 1);
      }
    },
  });
  expect(await logOf(await fleet.submit({ type: 'work' }))).not.toContain('warning');
  expect(rows).toEqual([0, 1, 2]);
});
