/** `defineWorkflow`, and the options `steps` and `errors` of a type. */
import { describe, expect, test } from 'vitest';
import { Cancelled, defineActor, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { fakeContext, fakeTask } from '../../src/simulation/index.ts';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';

class CardDeclined extends Error {}

const reset = () => new Error('read ECONNRESET');

/** Runs one step that always fails, and catches its error. Returns the number of tries, and the pauses between them. */
async function triesOf(type, options?, errorOf = reset) {
  const times: number[] = [];
  const handler = type.handle(async (_, { step }) => {
    const fail = () => {
      times.push(simulation.world.now);
      throw errorOf();
    };
    await step('charge', fail, options).catch(() => null);
  });
  const simulation = await stage([handler]);
  const task = await simulation.fleet.submit(type, null, { maxRetries: 0 });
  await task.result();
  return {
    tries: times.length,
    pauses: times.slice(1).map((at, i) => at - times[i]),
  };
}

describe('the tries of a step', () => {
  const errors = { CardDeclined };
  const declined = () => new CardDeclined();
  test.each([
    [
      'a lenient workflow with steps',
      defineWorkflow('a', { ...lenient, steps: { retries: 2 } }),
      undefined,
      reset,
      3,
    ],
    [
      'steps with another key',
      defineWorkflow('a', { steps: { timeoutMs: 1_000 } }),
      { retries: 2 },
      reset,
      3,
    ],
    ['steps without retries', defineWorkflow('a', { steps: { retries: 0 } }), undefined, reset, 1],
    ['own retries', defineWorkflow('a'), { retries: 0 }, reset, 1],
    [
      'an own option of another key',
      defineWorkflow('a', { steps: { retries: 2 } }),
      { timeoutMs: 1_000, retries: undefined },
      reset,
      3,
    ],
    ['DoNotRetry', defineWorkflow('a'), undefined, () => new DoNotRetry('no'), 1],
    ['an expected error', defineWorkflow('a', { errors }), undefined, declined, 1],
    ['an expected error in a list', defineWorkflow('a', { errors: [CardDeclined] }), undefined, declined, 1],
    [
      'its subclass',
      defineWorkflow('a', { errors }),
      undefined,
      () => new (class extends CardDeclined {})(),
      1,
    ],
    ['an expected error with own retries', defineWorkflow('a', { errors }), { retries: 2 }, declined, 1],
    ['another error', defineWorkflow('a', { errors }), { retries: 2 }, reset, 3],
    ["an error in the step's own errors", defineWorkflow('a'), { errors }, declined, 1],
    ['retryAfter of steps', defineWorkflow('a', { steps: { retryAfter: () => false } }), undefined, reset, 1],
    [
      'an expected error with retryAfter of steps',
      defineWorkflow('a', {
        errors,
        steps: {
          retryAfter: (
            (asked) => () =>
              (asked += 1) < 3 ? 1 : false
          )(0),
        },
      }),
      undefined,
      declined,
      1,
    ],
  ])('%s', async (_name, type, options, errorOf, tries) => {
    expect(await triesOf(type, options, errorOf)).toMatchObject({ tries });
  });

  test('backoff is merged by key', async () => {
    const { pauses } = await triesOf(defineWorkflow('a'), { backoff: { maxMs: 5_000 } });
    expect(pauses[0]).toBeGreaterThanOrEqual(2_000);
    expect(Math.max(...pauses)).toBeLessThan(6_000);
  });

  test('an inner step has one try in each try of its outer step', async () => {
    let tries = 0;
    const fail = () => Promise.reject(new Error(`try ${(tries += 1)}`));
    const type = defineWorkflow('a', { steps: { retries: 5 } });
    const { outcome } = await stage([type.handle((_, { step }) => step('outer', () => step('inner', fail)))]);
    expect(await outcome('a', { maxRetries: 0 })).toMatchObject({ error: { message: 'try 6' } });
  });

  test('a step that begins after a cancellation has them, and one from before keeps them', async () => {
    const tries = { before: 0, cleanup: 0 };
    const failing = (name) => () => Promise.reject(new Error(`try ${(tries[name] += 1)}`));
    const type = defineWorkflow('a', { cleanupMs: HOUR, steps: { retries: 5 } });
    const handler = type.handle(async (_, { step, sleep }) => {
      await step('before', failing('before'), { cancellable: false }).catch(() => null);
      await sleep('wait', HOUR).catch(async (error: unknown) => {
        if (error instanceof Cancelled) await step('cleanup', failing('cleanup'), { cancellable: false });
      });
    });
    const { fleet, pass } = await stage([handler]);
    const task = await fleet.submit(type, null, { maxRetries: 0 });
    await pass(1_000);
    await task.cancel();
    await task.outcome();
    expect(tries).toEqual({ before: 6, cleanup: 6 });
  });

  test('the methods of an actor take steps and errors', async () => {
    const charge = async ({ step }, isDeclined) => {
      let tries = 0;
      const fail = ({ attempt }) => (
        (tries = attempt),
        Promise.reject(isDeclined ? declined() : new Error(`${tries}`))
      );
      return step('charge', fail).catch(({ message }) => message || `declined at ${tries}`);
    };
    const card = defineActor('card', {
      state: () => ({}),
      methods: { charge },
      errors,
      steps: { retries: 2 },
    });
    const { fleet } = await stage([card.handle()]);
    expect(await fleet.actor(card, 'a').call('charge', false)).toBe('3');
    expect(await fleet.actor(card, 'a').call('charge', true)).toBe('declined at 1');
  });
});

describe('defineWorkflow', () => {
  test.each([
    [{}, 'suspended', []],
    [{ replay: undefined }, 'suspended', []],
    [{ replay: 'lenient' }, 'completed', ['added']],
  ])('with %o, a task that meets an added step is %s', async (options, status, expected) => {
    const effects: string[] = [];
    const code = (isNew) => [
      defineWorkflow('a', options).handle(async (_, { step, sleep }) => {
        if (isNew) await step('added', () => void effects.push('added'));
        await step('first', () => null);
        await sleep('wait', HOUR);
      }),
    ];
    const { fleet, worker, pass } = await stage({});
    const old = await worker('old', code(false));
    const task = await fleet.submit({ type: 'a' });
    await pass(MINUTE);
    await old.leave();
    await worker('new', code(true));
    await pass(HOUR + MINUTE);
    expect([await task.status(), effects]).toEqual([status, expected]);
  });

  test.each([
    [{}, new Date(0)],
    [{ values: 'json' }, new Date(0).toJSON()],
  ])('with %o, a step gives %o in the simulation and with the fakes', async (options, expected) => {
    const seen: unknown[] = [];
    const type = defineWorkflow('a', options);
    const handler = type.handle(async (_, { step, sleep }) => {
      seen.push(await step('one', () => new Date(0)));
      await sleep('wait', HOUR);
    });
    await handler.handler(fakeTask(), fakeContext());
    const { fleet } = await stage([handler]);
    await (await fleet.submit(type)).result();
    expect(seen).toEqual([expected, expected, expected]);
  });

  test.each([
    [{ steps: 3 }, 'steps must be an object'],
    [{ steps: null }, 'steps must be an object'],
    [{ steps: { retries: -1 } }, 'steps.retries must be a whole number'],
    [{ steps: { backoff: 4_000 } }, 'steps.backoff must be like'],
    [{ steps: { retry: 1 } }, 'steps.retry'],
    [{ errors: CardDeclined }, 'errors must be a list of classes, or classes by key'],
    [{ errors: { CardDeclined: undefined } }, 'errors must be'],
    [{ errors: new Set([CardDeclined]) }, 'errors must be'],
  ])('refuses %o, as an actor does', (options, message) => {
    expect(() => defineWorkflow('a', options)).toThrow(message);
    expect(() => defineActor('a', { state: () => ({}), methods: {}, ...options })).toThrow(message);
  });
});
