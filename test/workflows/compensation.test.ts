/** A `catch` or `finally` compensates when plain code would, and otherwise the task is refused or its log says what was left out. */
import { describe, expect, test } from 'vitest';
import { HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { fails, run } from './support/order-run.ts';

describe('a handler that throws', () => {
  test.each([0, 1])('first finishes a refund that it has not awaited (crashes: %i)', async (crashes) => {
    let tries = 0;
    const { status, error, effects } = await run(
      ({ act }) =>
        async (_, { step }) => {
          await step('charge', act('charge'));
          try {
            await step('ship', fails);
          } catch (thrown) {
            const options = { retries: 1, backoff: { firstMs: MINUTE } };
            void step('refund', () => ((tries += 1) === 1 ? fails() : act('refund')()), options);
            throw thrown;
          }
        },
      { crashes },
    );
    expect([status, error, effects]).toEqual(['failed', 'no stock', ['charge', 'refund']]);
  });

  test('stores the end of a child that has compensated, so that an operator does not repeat it', async () => {
    const { task, fleet } = await run(() => async (_, { step, call }) => {
      await step('ship', fails).finally(() => call('release', { type: 'child' }));
    });
    const { saved, messages } = await fleet.workflow(task.id);
    expect(saved.find(({ name }) => name === 'release').endedAt).toEqual(expect.any(Number));
    expect(messages).toEqual([]);
  });

  test('another error than it has caught gets advice that names the stored failure', async () => {
    const { task, fleet } = await run(() => async (_, { step }) => {
      await step('ship', fails).catch(async (error) => {
        await step('refund', () => null);
        throw new Error(`order failed: ${error.message}`);
      });
    });
    expect((await fleet.task(task.id)).retryAdvice).toEqual({
      allows: 'any',
      text: expect.stringContaining('stored failure of step ship'),
    });
  });

  test('is retried for such a refund if that fails, and never ships', async () => {
    const calls = [];
    const { status } = await run(() => async (_, { step }) => {
      await step('ship', () => (calls.push('ship'), fails())).catch((error) => {
        void step('refund', () => (calls.push('refund') === 2 ? fails() : null), { retries: 1 });
        throw error;
      });
    });
    expect([status, calls]).toEqual(['failed', ['ship', 'refund', 'refund']]);
  });

  test.each([
    ['all', ['refund-1'], true],
    ['allSettled', ['refund-1', 'refund-2'], false],
  ])('under Promise.%s compensates %j, and names what it cuts off', async (combinator, refunds, isNamed) => {
    const { effects, log } = await run(({ act, io }) => async (_, { step }) => {
      const sell = (i) =>
        step(`ship-${i}`, () => io(i * 1_000).then(fails)).catch(async (error) => {
          await step(`refund-${i}`, act(`refund-${i}`));
          throw error;
        });
      await Promise[combinator]([1, 2].map(sell));
    });
    expect([effects, log.includes('threw while step ship-2 had not ended')]).toEqual([refunds, isNamed]);
  });
});

describe('changed code that throws before a step which has succeeded', () => {
  test('is not suspected of a step that a later round of a loop has run', async () => {
    const { status, effects } = await run(({ act, isNew }) => async (_, { step, sleep }) => {
      for (const round of [1, 2])
        try {
          if (round === 2) await step('ship', act('ship'));
        } finally {
          if (isNew()) await step(`log-${round}`, act('log'));
        }
      await sleep('delivery', HOUR);
    });
    expect([status, effects]).toEqual(['completed', ['ship', 'log', 'log']]);
  });

  test('is reported if the catch is in a helper', async () => {
    const saga = (work, undo) => work().catch((error: Error) => undo().then(() => Promise.reject(error)));
    const { log } = await run(({ act, isNew }) => (_, { step, sleep }) => {
      const work = async () => {
        if (isNew()) throw new TypeError('no card');
        await step('ship', act('ship'));
        await sleep('delivery', HOUR);
      };
      return saga(work, () => step('refund', act('refund')));
    });
    expect(log).toContain('ran the new step refund, and left out ship');
  });
});

describe('a decision that is added before a payment which has been made', () => {
  test('may be a switch between two steps', async () => {
    const { status, effects } = await run(({ act, isNew }) => async (_, { step, sleep }) => {
      if (isNew() && (await step('switch', () => true))) await step('fetch', act('fetch'));
      else await step('read', act('read'));
      await sleep('settle', HOUR);
    });
    expect([status, effects]).toEqual(['completed', ['read', 'fetch']]);
  });
});

test.each([
  ['child', true],
  ['order', false],
])('a new call of a %s in the place of an open one is reported: %s', async (type, isReported) => {
  const { log } = await run(({ isNew }) => async ({ payload }, { call, sleep }) => {
    if (payload !== null) return;
    await Promise.all([
      isNew() ? call('renamed', { type, payload: 1 }) : call('fulfil', { type: 'child' }),
      sleep('wake', HOUR),
    ]);
  });
  expect(log.includes('submits tasks like those that fulfil has already submitted')).toBe(isReported);
});

test.each([
  ['name of step must be', ({ step }) => step('x'.repeat(201), () => null)],
  ['task.payload', ({ call }) => call('ship', { type: 'child', payload: NaN })],
])('a catch that takes bad input for a failure is reported: %s', async (problem, work) => {
  const { log } = await run(({ act }) => async (_, context) => {
    await work(context).catch(() => context.step('refund', act('refund')));
  });
  expect(log).toContain(`the handler goes on as if that work had failed: ${problem}`);
});

describe('a method of a stored error', () => {
  class Declined extends Error {
    status = 503;
    readonly #isSoft = true;
    isRetryable() {
      return this.status >= 500;
    }
    isSoft() {
      return this.#isSoft;
    }
  }

  test.each([
    ['isRetryable', [Declined], ['again'], undefined],
    ['isRetryable', [], [], 'pass the step { errors: { Declined } }'],
    ['isSoft', [Declined], [], 'private fields are not stored'],
  ])('%s, with the errors %j, answers or refuses', async (method, errors, expected, advice) => {
    const { effects, error } = await run(({ act }) => async (_, { step, sleep }) => {
      const thrown = await step('charge', () => Promise.reject(new Declined()), { errors }).catch((e) => e);
      await sleep('pause', HOUR);
      const isSoft = await Promise.resolve()
        .then(() => thrown[method]?.())
        .catch(() => false);
      await (isSoft ? step('again', act('again')) : step('cancel', act('cancel')));
    });
    expect([effects, error]).toEqual([expected, advice && expect.stringContaining(advice)]);
  });
});

describe('the log reports', () => {
  test.each([false, true])(
    'an inner step that is left open, unless it has lost a race: %s',
    async (isRace) => {
      const { log } = await run(({ act }) => async (_, { step }) => {
        const inner = () => [step('mail', act('mail', 500)), step('charge', act('charge'))];
        await step('order', isRace ? () => Promise.race(inner()) : () => inner()[1]);
      });
      expect(log.includes('step order returned without waiting for step mail')).toBe(!isRace);
    },
  );

  test('a cleanup that the old signal aborts', async () => {
    const { log } = await run(
      () =>
        async (_, { step, receive, signal }) => {
          await receive('paid').finally(() =>
            step('release', () => signal.throwIfAborted(), { cancellable: false }),
          );
        },
      { cancelAfterMs: MINUTE },
    );
    expect(log).toMatch(/step release failed during the cleanup: .*use the step's own/);
  });

  test('a step that succeeds after an inner step has compensated for its first try', async () => {
    let tries = 0;
    const { log } = await run(({ act }) => async (_, { step }) => {
      await step(
        'ship',
        async () => {
          if ((tries += 1) > 1) return;
          await step('refund', act('refund'));
          await fails();
        },
        { retries: 1 },
      );
    });
    expect(log).toContain('step ship has succeeded without refund');
  });

  test('tries that all get the saved result of an inner step', async () => {
    const { log } = await run(() => async (_, { step }) => {
      await step('poll', () => step('status', () => 'pending').then(fails), { retries: 2 }).catch(() => null);
    });
    expect(log).toContain('did not run its inner step status again');
  });
});
