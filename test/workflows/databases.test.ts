/** Transactions and pooled connections, which do not outlast a try or an attempt as the results of steps do. */
import { describe, expect, test } from 'vitest';
import { findingsIn } from '../../src/sdk/steps/syntax/handler-text.ts';
import { HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { logOf } from './support/log.ts';

const findingsOf = (body) => findingsIn(`async ({ payload }, { step, sleep, signal }) => { ${body} }`);

/** Its first commit fails, as one does that cannot be serialised. */
function database({ failures = 1 } = {}) {
  const rows = [];
  const state = { begun: 0 };
  const transaction = async (work) => {
    const written = [];
    state.begun += 1;
    await work({ insert: (row) => void written.push(row), count: () => rows.length });
    if (state.begun <= failures) throw new Error('could not serialize access');
    rows.push(...written);
  };
  return { rows, state, transaction };
}

describe('a transaction with inner steps', () => {
  test.each([
    ['the step', { retries: 2 }],
    ['the task', {}],
  ])(
    'is not begun again by a retry of %s, and commits whole once it is corrected',
    async (_name, options) => {
      const db = database();
      const simulation = await stage({});
      const old = await simulation.worker('old', {
        transfer: (_, { step }) =>
          step(
            'transfer',
            () =>
              db.transaction(async (tx) => {
                await step('debit', () => tx.insert('debit'));
                tx.insert('credit');
              }),
            options,
          ),
      });
      const task = await simulation.fleet.submit({ type: 'transfer' });
      const { error } = await task.outcome();
      expect(error.message).toContain('without its inner step debit');
      expect([db.rows, db.state.begun]).toEqual([[], 1]);

      await old.leave();
      await simulation.worker('new', {
        transfer: (_, { step }) =>
          step('transfer', () => db.transaction((tx) => [tx.insert('debit'), tx.insert('credit')]), options),
      });
      await simulation.fleet.retry(task.id);
      expect([(await task.outcome()).status, db.rows]).toEqual(['completed', ['debit', 'credit']]);
    },
  );

  test.each([10, 195, 200])(
    'is not begun again in a loop, by a step with a name of %i characters',
    async (length) => {
      const [working, failing] = [database({ failures: 0 }), database()];
      const transfer = async (_, { step }) => {
        for (const [name, db] of Object.entries({ a: working, b: failing }))
          await step(name.repeat(length), () =>
            db.transaction(async (tx) => {
              await step('debit', () => tx.insert('debit'));
              tx.insert('credit');
            }),
          );
      };
      const { status, error } = await (await stage({ transfer })).outcome('transfer');
      expect([status, working.rows, failing.rows]).toEqual(['failed', ['debit', 'credit'], []]);
      expect(error.message).toContain('would begin its transaction again');
    },
  );

  test('is reported by a run in which nothing fails', async () => {
    const db = database({ failures: 0 });
    const { fleet } = await stage({
      transfer: async (_, { step, sleep }) => {
        await step('transfer', () => db.transaction((tx) => step('debit', () => tx.insert('debit'))));
        await sleep('later', HOUR);
      },
    });
    const task = await fleet.submit({ type: 'transfer' });
    expect(await logOf(task)).toContain('uses the transaction of tx');
    expect([await task.status(), db.rows]).toEqual(['completed', ['debit']]);
  });

  test('is begun again if they only read, or work elsewhere', async () => {
    const db = database();
    const charges = [];
    const work = (_, { step }) =>
      step(
        'order',
        () =>
          db.transaction(async (tx) => {
            const number = await step('number', () => tx.count());
            await step('charge', () => charges.push('create charge'));
            tx.insert(number);
          }),
        { retries: 1 },
      );
    const { status } = await (await stage({ work })).outcome('work');
    expect([status, db.rows, charges.length]).toEqual(['completed', [0], 1]);
  });

  const inner = 'await step("debit", () => c.query("insert into moves"));';
  test.each([
    [true, `await step("t", () => prisma.$transaction(async (c) => { ${inner} }))`],
    [true, `await step("t", async () => { await (0, db.withTransaction)(pool, async (c) => { ${inner} }) })`],
    [true, `await step("t", () => db.transaction().execute(async (c) => { ${inner} }))`],
    [true, `await step("t", async () => { const c = await knex.transaction(); ${inner} await c.commit() })`],
    [
      true,
      `await step("t", async () => { const c = await pool.connect(); try { await c.query("BEGIN"); ${inner} await c.query("COMMIT") }
       catch (e) { await c.query("ROLLBACK"); throw e } finally { c.release() } })`,
    ],
    // Each of these may be repeated after a commit, and must then skip the write.
    [false, `await db.transaction(async (c) => { ${inner} })`],
    [false, `await step("t", async () => { await db.transaction(async (c) => { ${inner} }); await mail() })`],
    [false, `await step("t", () => db.transaction(async (c) => { ${inner} }).then(mail))`],
    [
      false,
      `await step("t", async () => { for (const x of payload) await db.tx(async (c) => { ${inner} }) })`,
    ],
  ])('is reported, and its repeat refused (%s), in %s', (isRefused, body) => {
    const { warnings, transactionalSteps } = findingsOf(body);
    expect(warnings).toEqual([expect.stringContaining('step "debit" uses the transaction of c')]);
    expect(transactionalSteps).toHaveLength(isRefused ? 1 : 0);
  });

  test.each([
    'await step("t", () => db.transaction((c) => c.query("insert into moves")))',
    `await forEachTransaction(async (c) => { ${inner} })`,
    `const c = await bank.transaction(payload); ${inner}`,
    `await step("t", async () => { await c.query("begin"); await c.query("commit"); ${inner} })`,
  ])('is not suspected in %s', (body) => {
    expect(findingsOf(body)).toMatchObject({ warnings: [], transactionalSteps: [] });
  });
});

test.each([
  [1, 'try { await step("a", work); await sleep("b", 1) } finally { c.release() }'],
  [0, 'try { await step("a", work) } finally { c.release() } await sleep("b", 1)'],
  [0, 'try { await sleep("b", 1) } finally { await step("a", () => c.release()) }'],
  [0, 'signal.addEventListener("abort", free); try { await sleep("b", 1) } finally { c.release() }'],
])('a connection that is held during a wait gets %i warnings in %s', (count, body) => {
  const expected = Array(count).fill(expect.stringContaining('c.release() is in a finally'));
  expect(findingsOf(body).warnings).toEqual(expected);
});

test('a result that loses the method by which a driver converts it is reported', async () => {
  class Interval {
    months = 1;
    toPostgres() {
      return `${this.months} months`;
    }
  }
  const { fleet } = await stage({ work: (_, { step }) => step('plan', () => ({ period: new Interval() })) });
  expect(await logOf(await fleet.submit({ type: 'work' }))).toContain(
    'the class Interval, which is stored without toPostgres',
  );
});

test("a driver's whole reply as a result fails the task with the remedy", async () => {
  const { outcome } = await stage({ work: (_, { step }) => step('a', () => ({ rows: [], parse() {} })) });
  expect((await outcome('work')).error.message).toMatch(/return only the plain data.*parse is a function/);
});

test('a guard that tests for a field without a value decides the same in a replay', async () => {
  const ran = [];
  const { outcome } = await stage({
    work: async (_, { step, sleep }) => {
      const error = Object.assign(new Error('out of stock'), { code: 'P0001', detail: undefined });
      const action = await step('reserve', () => Promise.reject(error)).catch((caught: unknown) =>
        'detail' in caught ? 'backorder' : 'refund',
      );
      await sleep('later', HOUR);
      await step(action, () => ran.push(action));
    },
  });
  expect([(await outcome('work')).status, ran]).toEqual(['completed', ['backorder']]);
});
