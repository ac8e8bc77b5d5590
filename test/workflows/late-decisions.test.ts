/** Decisions whose result the handler uses only later. A replay keeps them, is refused, or warns where the records cannot tell. */
import { EventEmitter } from 'node:events';
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { outcomeOf } from './support/deployed.ts';

const againstLimit = (more) => (context) => [
  context.receive('approval', { type: 'approve' }).then(() => context.isNew && more(context)),
  context.sleep('limit', MINUTE),
];
const shortened = (more) => (context) => [
  context.act('b', 500).then(() => context.act('c', 500)),
  context.act('a', 100).then(() => context.isNew || more(context)),
];
/** `branches` gives the winner and the loser. The code changes after an hour, and `use` may wait for longer. */
const raced = (branches, use) =>
  outcomeOf(
    async (context) => {
      const [winner, loser] = branches(context);
      const race = Promise.race([winner.then(() => 'pay'), loser.then(() => 'reject')]);
      return context.act(await use(race, context));
    },
    { messages: ['approve'] },
  );
const afterStep = (race, { act }) => race.finally(() => act('log'));
const afterWait = (race, { sleep }) => race.finally(() => sleep('later', 2 * HOUR));
const besideWait = (race, { sleep }) => sleep('later', 2 * HOUR).then(() => race);

describe.each([
  ['winner gains a receive', againstLimit(({ receive }) => receive('more', { type: 'more' }))],
  ['loser loses a step', shortened(({ act }) => act('more', 2_000))],
  ['loser loses a wait', shortened(({ sleep }) => sleep('more', DAY))],
])('a race whose %s', (_name, branches) => {
  test.each([
    ['step', afterStep],
    ['wait', afterWait],
  ])('is refused although the same %s follows both branches', async (_kind, use) => {
    const { error, effects } = await raced(branches, use);
    expect(effects).not.toContain('reject');
    expect(error.message).toContain('startVersion');
  });

  test('is named in the log if nothing follows it', async () => {
    expect((await raced(branches, besideWait)).log).toContain('the code around more has changed');
  });
});

test('a race that nothing follows keeps a winner which gains a step', async () => {
  const branches = againstLimit(({ act }) => act('more', 9_000));
  expect((await raced(branches, besideWait)).result).toBe('pay');
});

test('a pool goes on when some of its items lose a step', async () => {
  const { status } = await outcomeOf(({ act, isNew }) => {
    const items = [0, 1, 2];
    const worker = async () => {
      for (let i = items.shift(); i !== undefined; i = items.shift()) {
        await act(`get-${i}`, 100 + 100 * i);
        if (i === 0 && !isNew) await act('extra', 2_000);
      }
    };
    return Promise.all([worker(), worker()]).then(() => null);
  });
  expect(status).toBe('completed');
});

describe('the log warns of a catch block', () => {
  class Declined extends Error {}
  const logOf = async (error: () => Error, handle) =>
    (
      await outcomeOf(({ step, act }) =>
        step('card', () => Promise.reject(error()), { retries: 0 }).catch((thrown: unknown) =>
          handle(thrown, act),
        ),
      )
    ).log;

  test('that compares a constructor', async () => {
    const log = await logOf(
      () => new Declined(),
      (error) => error.constructor === Declined,
    );
    expect(log).toContain('{ errors: { Declined } }');
  });

  test.each([
    'at file:///shop.mjs:1:1\n    at ModuleJob.run (node:internal/modules/esm/module_job:1:1)',
    'at file:///shop.mjs:1:1',
  ])('that gets a constant with the stack %j', async (frames) => {
    const constant = Object.assign(new Error('sold out'), { stack: `Error: sold out\n    ${frames}` });
    expect(
      await logOf(
        () => constant,
        (error) => error === constant,
      ),
    ).toContain('step card threw a constant');
  });

  test('that takes another branch in a replay', async () => {
    const known = new Error('sold out');
    const log = await logOf(
      () => known,
      (error, act) => act(error === known ? 'wait' : 'refund'),
    );
    expect(log).toContain('went on with wait, and the replay with refund');
  });

  test('but not of one that logs the error and tests its class', async () => {
    const log = await logOf(
      () => new Declined(),
      (error) => [inspect(error), error.constructor.name, error instanceof Declined],
    );
    expect(log).toBe('');
  });
});

describe('a changed number of tries in a loop', () => {
  test.each([
    ['does not ship a refunded order', [1, 3], ['refund']],
    ['does not refund a shipped order', [3, 1], ['ship']],
  ])('%s', async (_name, counts, expected) => {
    const shipments = [];
    let calls = 0;
    const ship = () => ((calls += 1) === 1 ? Promise.reject(new Error('503')) : shipments.push('ship'));
    const { status, effects } = await outcomeOf(async ({ step, act, io, isNew }) => {
      for (let i = 0; i < counts[Number(isNew)]; i += 1) {
        if (i > 0) await io(20);
        if (await step('ship', ship).catch(() => false)) return;
      }
      await act('refund');
    });
    expect([status, [...effects, ...shipments]]).toEqual(['diverged', expected]);
  });
});

test('a renamed receive does not reject what its message had approved', async () => {
  const { status, effects } = await outcomeOf(
    async ({ receive, act, isNew }) => {
      await act('ask');
      await act(
        (await receive(isNew ? 'renamed' : 'approval', { type: 'approve', timeoutMs: MINUTE }))
          ? 'pay'
          : 'reject',
      );
    },
    { messages: ['approve'] },
  );
  expect([status, effects]).toEqual(['diverged', ['ask', 'pay']]);
});

test('the log names a step that runs in place of a saved one', async () => {
  const { log } = await outcomeOf(({ act, isNew }) => act(isNew ? 'reject' : 'pay'));
  expect(log).toContain('ran the new step reject, and left out pay');
});

test('the log names an inner step that only a failed try has run', async () => {
  const { log } = await outcomeOf(({ step, act }) => {
    const book = async ({ attempt }) => {
      await act('reserve');
      if (attempt === 1) throw new Error(await act('release'));
    };
    return step('book', book, { retries: 1 });
  });
  expect(log).toContain('book has succeeded without release');
});

test('a stored error still shows that its request was sent', async () => {
  const { effects } = await outcomeOf(async ({ step, sleep, act }) => {
    const timeout = Object.assign(new Error('timeout'), { request: new EventEmitter() });
    const error = await step('pay', () => Promise.reject(timeout)).catch((thrown: unknown) => thrown);
    await sleep('later', MINUTE);
    await act(error.request ? 'reconcile' : 'repeat');
  });
  expect(effects).toEqual(['reconcile']);
});
