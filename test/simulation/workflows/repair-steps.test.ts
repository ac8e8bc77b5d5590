/** Retries with `from`, `fresh` and `skip`, with real handlers. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { z } from 'zod';
import { DoNotRetry } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { DAY, MINUTE, lenientStage } from '../support/workflow-stage.ts';

test('a saga that has refunded can be retried only with from or fresh, which give its steps new keys', async () => {
  let isDown = true;
  const effects: string[] = [];
  const charges = new Set<string>();
  const { fleet, outcome } = await lenientStage({
    order: async (_, { step }) => {
      await step('check', () => void effects.push('check'));
      await step('charge', ({ key }) => void (charges.add(key), effects.push('charge')));
      try {
        await step('ship', () =>
          isDown ? Promise.reject(new Error('no stock')) : void effects.push('ship'),
        );
      } catch (error) {
        await step('refund', () => void effects.push('refund'));
        throw error;
      }
    },
  });
  const { id } = await outcome('order');
  expect(await fleet.task(id)).toMatchObject({
    attempts: [{ blame: { step: 'ship', isStored: true } }],
    retryAdvice: { allows: 'restart' },
  });
  isDown = false;
  await expect(fleet.retry(id)).rejects.toThrow(/step ship.*from.*fresh/);
  expect(await fleet.retryMany({ all: true })).toMatchObject({ count: 0, skipped: 1 });
  await expect(fleet.retry(id, { from: 'pay' })).rejects.toThrow(/check, charge, ship, refund$/);
  await fleet.retry(id, { from: 'charge' });
  expect((await fleet.handle(id).outcome()).status).toBe('completed');
  expect([effects, charges.size]).toEqual([['check', 'charge', 'refund', 'charge', 'ship'], 2]);
});

test('a step that saved nothing keeps its key in a plain retry, and gets a new one with from or fresh', async () => {
  const keys: string[] = [];
  const { fleet, outcome } = await lenientStage({
    once: (_, { step }) => step('only', ({ key }) => Promise.reject(new DoNotRetry(`${keys.push(key)}`))),
  });
  const { id } = await outcome('once');
  for (const options of [{}, { from: 'only' }, { fresh: true }, {}]) {
    await fleet.retry(id, options);
    await fleet.handle(id).outcome();
  }
  expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 2, 3, 3]);
});

test('a suspended task continues from a step, reads its message again, and replaces its child', async () => {
  let version = 1;
  const ran: string[] = [];
  const { fleet, pass } = await lenientStage({
    report: async (_, { step, receive, call }) => {
      await step('open', () => void ran.push('open'));
      const text = await step('draft', () => `draft ${version}`);
      const note = await receive('note');
      return call('send', { type: 'send', payload: [text, note], delayMs: DAY, name: 'only' });
    },
    send: ({ payload }) => (ran.push('send'), payload),
  });
  const task = await fleet.submit({ type: 'report' });
  await task.send('urgent');
  await pass(MINUTE);
  version = 2;
  await fleet.retry(task.id, { from: 'draft' });
  expect([await task.result(), ran]).toEqual([
    ['draft 2', 'urgent'],
    ['open', 'send'],
  ]);
});

test("a retry from a step keeps another branch's earlier work and its open wait", async () => {
  const ran: string[] = [];
  const {
    fleet,
    pass,
    sleep: delay,
  } = await lenientStage({
    both: (_, { step, sleep }) => {
      const slow = (name: string, ms: number) => step(name, () => delay(ms).then(() => void ran.push(name)));
      return Promise.all([
        slow('a', 100).then(() => sleep('a day', DAY)),
        slow('b', 200).then(() => slow('c', 100)),
      ]);
    },
  });
  const task = await fleet.submit({ type: 'both' });
  await pass(MINUTE);
  const { waiting } = await fleet.task(task.id);
  await fleet.retry(task.id, { from: 'b' });
  await pass(MINUTE);
  expect(ran).toEqual(['a', 'b', 'c', 'b', 'c']);
  expect((await fleet.task(task.id)).waiting?.wakeAt).toBe(waiting?.wakeAt);
  expect((await task.outcome()).status).toBe('completed');
});

test.each(['the handler', 'a step'])('skip drops the message that %s refused', async (who) => {
  const paid = z.object({ cents: z.number() });
  const { fleet } = await lenientStage({
    order: async (_, { receive, step }) => {
      const message = await receive('paid', { type: 'paid' });
      const { cents } =
        who === 'a step' ? await step('book', () => paid.parse(message)) : paid.parse(message);
      return [cents, await receive('address', { type: 'address' })];
    },
  });
  const task = await fleet.submit({ type: 'order', maxRetries: 1, delayMs: 1_000 });
  const address = { type: 'address', city: 'Oslo' };
  for (const message of [address, { type: 'paid', cents: 'many' }, { type: 'paid', cents: 500 }])
    await task.send(message);
  expect((await task.outcome()).status).toBe('failed');
  await fleet.retry(task.id, { skip: true });
  expect(await fleet.handle(task.id).result()).toEqual([500, address]);
});

test("skip drops the event on which a machine failed, but nothing if a timer's action failed", async () => {
  let isBroken = true;
  const fail = (): void => {
    if (isBroken) throw new Error('broken');
  };
  const add = assign(({ context }: { context: { n: number } }) => ({ n: context.n + 1 }));
  const machine = createMachine({
    context: { n: 0 },
    after: { 1_000: { actions: assign(() => (fail(), {})) } },
    on: { add: { actions: add as never }, bad: { actions: assign(() => (JSON.parse('{'), {})) } },
  });
  const counter = defineMachine('counter', machine, { defaults: { maxRetries: 0 } });
  const { fleet, pass } = await lenientStage([counter.handle()]);
  const instance = fleet.named(counter, 'one');
  await instance.send({ type: 'add' }, { orStart: {} });
  await pass(100);
  await fleet.pause('type:counter');
  await pass(MINUTE);
  for (const type of ['add', 'bad', 'add']) await instance.send({ type });
  await fleet.resume('type:counter');
  const { id } = await instance.outcome();
  isBroken = false;
  const warnings: string[] = [];
  await fleet.retry(id, { skip: true, onWarning: (warning) => warnings.push(warning) });
  await pass(MINUTE);
  expect(warnings).toEqual([expect.stringContaining('none was dropped')]);
  expect((await fleet.task(id)).attempts.at(-1)?.blame).toEqual({ message: 3 });
  await fleet.retry(id, { skip: true });
  await pass(MINUTE);
  expect((await instance.snapshot()).context).toEqual({ n: 3 });
});

test.each([
  [1, {}],
  [3, {}],
  [3, { coldAfterMs: 1, warmBytes: 1 }],
])('only repeats one failed step of a pool of %i, with its key (%j)', async (width, settings) => {
  let isDown = true;
  const keys = [];
  const pay =
    (payee) =>
    async ({ key }) => {
      keys.push(key);
      await sleep(payee === 1 ? 50 : 900 - 100 * payee);
      if (payee === 1 && isDown) throw new Error('503');
      return 'receipt '.repeat(200);
    };
  const { fleet, outcome, sleep, pass } = await lenientStage(
    {
      payouts: async (_, { step }) => {
        const [payees, errors] = [[0, 1, 2, 3, 4, 5].values(), [] as Error[]];
        const work = async () => {
          for (const payee of payees)
            await step(`pay-${payee}`, pay(payee)).catch((error: unknown) => errors.push(error));
        };
        await Promise.all(Array.from({ length: width }, work));
        if (errors.length > 0) throw new AggregateError(errors);
      },
    },
    { settings },
  );
  const { id } = await outcome('payouts');
  isDown = false;
  await pass(MINUTE);
  await expect(fleet.retry(id)).rejects.toThrow(/step pay-1.*`only`/);
  expect(await fleet.planRetry(id, { only: 'pay-1' })).toMatchObject({
    repeats: ['pay-1'],
    warnings: [expect.stringContaining('pay-5')],
  });
  expect(await fleet.planRetry(id, { from: 'pay-1' })).toMatchObject({ total: width === 1 ? 5 : 6 });
  await expect(fleet.retry(id, { only: 'pay-2' })).rejects.toThrow(/have failed: pay-1$/);
  await expect(fleet.retry(id, { only: 'pay-1', fresh: true })).rejects.toThrow(/only cannot be combined/);
  await pass(MINUTE);
  await fleet.retry(id, { only: 'pay-1' });
  expect(await fleet.handle(id).outcome()).toMatchObject({ status: 'completed', attempt: 2 });
  expect(keys.slice(6)).toEqual([`${id}/pay-1`]);
});

test('only repairs several failed steps under a limiter, one after the other', async () => {
  let isDown = true;
  const paid = [];
  const { fleet, outcome, sleep } = await lenientStage({
    payouts: async (_, { step }) => {
      const lanes = [Promise.resolve(), Promise.resolve()];
      const payouts = [0, 1, 2, 3, 4, 5, 6].map((payee) => {
        const pay = () =>
          sleep(payee === 1 && !isDown ? 6_000 : 100 + payee).then(() =>
            isDown && payee % 3 === 1 ? Promise.reject(new Error('503')) : paid.push(payee),
          );
        const payout = lanes[payee % 2].then(() => step(`pay-${payee}`, pay));
        lanes[payee % 2] = payout.catch(() => null);
        return payout;
      });
      await Promise.allSettled(payouts);
      await Promise.all(payouts);
    },
  });
  const { id } = await outcome('payouts');
  isDown = false;
  const ends = [];
  for (const only of ['pay-1', 'pay-4']) {
    await fleet.retry(id, { only });
    ends.push((await fleet.handle(id).outcome()).error?.message);
  }
  expect([ends, paid]).toEqual([
    ['503', undefined],
    [0, 2, 3, 5, 6, 1, 4],
  ]);
});

/** The warnings of the dry run, which must also be those of the retry. */
async function warningsOfRepair(handler, request) {
  const { fleet, outcome } = await lenientStage({
    work: handler,
    refuse: () => Promise.reject(new DoNotRetry('no')),
  });
  const { id } = await outcome('work');
  const { warnings } = await fleet.planRetry(id, request);
  const given = [];
  await fleet.retry(id, { ...request, onWarning: (text) => given.push(text) });
  expect(given).toEqual(warnings);
  return warnings;
}
const succeeds = () => null;
const fails = () => Promise.reject(new Error('down'));

const undone = ['these steps do not run again, even if later ones (refund) have undone them: charge'];

test.each([
  ['a step that failed', ({ step }) => step('ship', fails, { retries: 1 }), 'ship', undone],
  ['a child that failed', ({ call }) => call('ship', { type: 'refuse' }), 'ship', undone],
  ['a result', ({ step }) => step('stock', succeeds).then(fails), 'stock', undone],
  ['a timeout', ({ receive }) => receive('paid', { timeoutMs: DAY }).then(fails), 'paid', undone],
  ['a step that failed', ({ step }) => step('ship', fails), 'charge', []],
])(
  'after a refund for %s, a retry says if the charge stays undone (%#)',
  async (_why, work, from, expected) => {
    const saga = async (_, context) => {
      await context.step('charge', succeeds);
      try {
        await work(context);
      } catch (error) {
        await context.step('refund', succeeds);
        throw error;
      }
    };
    expect(await warningsOfRepair(saga, { from })).toEqual(expected);
  },
);

test.each([
  ['import', [expect.stringMatching(/saved values stay.*: cursor;/)]],
  ['cursor', []],
])('a retry from %s warns of a checkpoint that it keeps', async (from, expected) => {
  const job = async (_, { step, save }) => {
    await step('import', () => save('cursor', 2));
    await step('publish', fails);
  };
  expect(await warningsOfRepair(job, { from })).toEqual(expected);
});

test.each([
  [(errors) => errors.at(-1), 'the failure of pay-2 is not stored'],
  [() => new Error('some payouts failed'), 'that step runs again too'],
])(
  'a retry of only one step warns that the last failure of a batch runs again too',
  async (errorOf, text) => {
    const batch = async (_, { step }) => {
      const errors = [];
      for (const i of [1, 2]) await step(`pay-${i}`, fails).catch((error: unknown) => errors.push(error));
      throw errorOf(errors);
    };
    expect(await warningsOfRepair(batch, { only: 'pay-1' })).toEqual([expect.stringContaining(text)]);
  },
);

test.each([
  [{ fresh: true }, fails, 1],
  [{ from: 'paid' }, fails, 1],
  [{ from: 'ship' }, fails, 0],
  [{ fresh: true }, succeeds, 0],
])(
  'a retry with %j warns if it reads a payment again that was refunded (%#)',
  async (request, ship, count) => {
    const order = async ({ id }, { step, receive, send }) => {
      await send('pay', id, { type: 'paid' });
      await receive('paid');
      try {
        await step('ship', ship, { retries: 1 });
      } catch (error) {
        await step('refund', succeeds);
        throw error;
      }
      throw new DoNotRetry('not shipped');
    };
    const warnings = await warningsOfRepair(order, request);
    expect(warnings.filter((text) => /messages again.*\(refund\).*: paid$/.test(text))).toHaveLength(count);
  },
);

test.each([
  ['notify', [expect.stringMatching(/keep any decision that has come: ok;/)]],
  ['ok', []],
])('a retry from %s warns of an expired vote that it keeps', async (from, expected) => {
  const expense = async (_, { ask, step }) => {
    const decision = ask('ok', { type: 'expense', people: ['alice'] });
    await step('notify', succeeds);
    if (!(await decision).approved) throw new DoNotRetry('not approved');
  };
  expect(await warningsOfRepair(expense, { from })).toEqual(expected);
});
