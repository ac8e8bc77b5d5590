/** Cancellations that meet a crash, inner steps and open waits. */
import { expect, test } from 'vitest';
import { Cancelled, defineWorkflow } from '../../src/index.ts';
import { DAY, HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';

test('waits for a step that a crash has cut off, and then cleans up after it', async () => {
  const seen: unknown[] = [];
  const simulation = await stage([
    defineWorkflow('rent', { ...lenient, cleanupMs: HOUR }).handle(async (_, context) => {
      const { step, sleep, signal } = context;
      const machine = await step('create', () => simulation.sleep(2_000).then(() => 'vm-1'));
      try {
        await sleep('use', DAY);
      } catch (error) {
        seen.push(error instanceof Cancelled, signal.aborted, context.signal.aborted);
      } finally {
        await step('destroy', () => seen.push(machine), { cancellable: false });
      }
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'rent' });
  await simulation.pass(1_000);
  simulation.hostOf('ada').crash();
  await task.cancel();
  await simulation.worker('bob');
  expect((await task.outcome()).status).toBe('cancelled');
  expect(seen).toEqual([true, true, false, 'vm-1']);
});

test('ends the tries of an inner step, unless that is not cancellable', async () => {
  const seen: unknown[] = [];
  const simulation = await stage([
    defineWorkflow('rent', { ...lenient, cleanupMs: HOUR }).handle(async (_, { step }) => {
      const tries = { retries: 9, backoff: { firstMs: 60_000 } };
      const poll = () => Promise.reject(new Error(String(seen.push('poll'))));
      await step('outer', () =>
        Promise.all([
          step('poll', poll, tries),
          step('pay', ({ signal }) => simulation.sleep(12_000).then(() => seen.push(signal.aborted)), {
            cancellable: false,
          }),
        ]),
      ).catch((error: unknown) => seen.push(error instanceof Cancelled));
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'rent' });
  await simulation.pass(1_000);
  await task.cancel();
  expect((await task.outcome()).status).toBe('cancelled');
  expect(seen).toEqual(['poll', false, true]);
});

test('a type without a cleanup runs its whole finally block, also while it watches for a message', async () => {
  const seen: unknown[] = [];
  const simulation = await stage([
    defineWorkflow('work', { cleanup: false }).handle(async (_, { step, receive }) => {
      try {
        await Promise.all([step('work', () => simulation.sleep(5_000)), receive('stop')]);
      } finally {
        seen.push(await step('undo', () => 'ran').catch((error: unknown) => (error as Error).message));
      }
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'work' });
  await simulation.pass(1_000);
  await task.cancel();
  await simulation.pass(5_000);
  expect(seen).toEqual(['cancelled']);
});

test.each([
  [
    'a branch whose step ran through it, after the cleanup has begun',
    ({ act, wait }) =>
      Promise.all([wait(), Promise.all([act('pack')]).then(() => act('ship'))]).catch(() => act('refund')),
    ['pack', 'refund'],
  ],
  [
    'the main branch, if one in the background has no catch',
    ({ act, wait }) => (
      void wait().then(() => null),
      Promise.all([act('pack')])
        .then(() => act('ship'))
        .catch(() => act('refund'))
    ),
    ['pack', 'refund'],
  ],
  [
    'the main branch, if one in the background swallows it',
    async ({ act, wait }) => {
      wait().then(
        () => null,
        () => null,
      );
      await act('pack');
      await act('ship').catch(() => act('refund'));
    },
    ['pack', 'refund'],
  ],
  [
    'no step after allSettled of all branches',
    ({ act, wait }) => Promise.allSettled([wait(), act('pack')]).then(() => act('report')),
    ['pack', 'report'],
  ],
  [
    'no step of a cleanup that waits for a running step',
    ({ act, wait }) => {
      const packed = act('pack', 9_000);
      return wait().catch(() =>
        act('refund')
          .then(() => packed)
          .then(() => act('unpack')),
      );
    },
    ['pack', 'refund', 'unpack'],
  ],
  [
    'the main branch, and not only the loser of an earlier race',
    ({ act, wait }) =>
      Promise.race([wait(), act('quote', 0)])
        .then(() => Promise.all([act('pack')]))
        .then(() => act('ship'))
        .catch(() => act('refund')),
    ['quote', 'pack', 'refund'],
  ],
  [
    'each of several branches whose steps ran through it',
    ({ act }) =>
      Promise.allSettled(
        [2, 3].map((i) => Promise.all([act(`pack-${i}`, 1_000 * i)]).then(() => act(`ship-${i}`))),
      ),
    ['pack-2', 'pack-3'],
  ],
  [
    'an older wait, although a step never ends',
    ({ act, wait }) =>
      Promise.race([wait(), act('quote', 0).then(() => act('pack', DAY))]).catch(() => act('refund')),
    ['quote', 'pack', 'refund'],
  ],
  [
    'a step whose client answers the signal with an error of its own',
    ({ act, step }) =>
      step(
        'get',
        ({ signal }) =>
          new Promise((_, reject) =>
            signal.addEventListener('abort', () =>
              reject(Object.assign(new Error('canceled'), { name: 'CanceledError' })),
            ),
          ),
      ).catch(() => act('refund')),
    ['refund'],
  ],
  [
    'no step that a deployment has added before the work to undo',
    async ({ act, wait, attempt }) => {
      if (attempt > 1) await act('audit');
      await act('create', 0);
      await wait().finally(() => act('destroy'));
    },
    ['create', 'audit', 'destroy'],
  ],
  [
    'a timeout only when the child beside it has cleaned up',
    ({ act, call, sleep }) =>
      Promise.race([call('child', { type: 'child' }), sleep('limit', 5_000)]).then(
        () => act('ship'),
        () => act('refund'),
      ),
    ['child', 'refund'],
  ],
  [
    'the branch of a step that has outlasted the wait for it',
    ({ act, wait }) =>
      Promise.all([wait(), Promise.all([act('pack', 0.6 * HOUR)]).then(() => act('ship'))]).catch(() =>
        act('refund', HOUR / 4),
      ),
    ['pack', 'refund'],
  ],
  [
    'continueAsNew',
    ({ act, continueAsNew, sleep }) =>
      act('pack')
        .then(() => continueAsNew(1))
        .catch(() => sleep('pause', 60_000).then(() => act('refund'))),
    ['pack', 'refund'],
  ],
])('Cancelled reaches %s', async (_name, work, expected) => {
  const effects = [];
  const simulation = await stage([
    defineWorkflow('child', { ...lenient, cleanupMs: HOUR }).handle((_, { sleep, step }) =>
      sleep('use', DAY).catch(() =>
        sleep('drain', 20_000).then(() => step('undo', () => effects.push('child'))),
      ),
    ),
    defineWorkflow('order', { ...lenient, cleanupMs: HOUR }).handle(({ attempt }, context) =>
      work({
        attempt,
        ...context,
        act: (name, ms = 3_000) => context.step(name, () => (effects.push(name), simulation.sleep(ms))),
        wait: () => context.receive('invoice'),
      }),
    ),
  ]);
  const task = await simulation.fleet.submit({ type: 'order' });
  await simulation.pass(1_000);
  await task.cancel();
  expect([(await task.outcome()).status, effects]).toEqual(['cancelled', expected]);
});

test.each([true, false])('the queued jobs of a limiter stop (they test the signal: %s)', async (isTested) => {
  const effects = [];
  const simulation = await stage([
    defineWorkflow('payouts', { ...lenient, cleanupMs: HOUR }).handle(async (_, { step, signal }) => {
      const jobs = [];
      for (let i = 0; i < 6; i += 1)
        jobs[i] = Promise.allSettled([jobs[i - 2]]).then(() => {
          if (isTested) signal.throwIfAborted();
          return step(`pay-${i}`, () => (effects.push(i), simulation.sleep(3_000)));
        });
      await Promise.all(jobs).catch(() =>
        step('refund', () => effects.push('refund'), { cancellable: false }),
      );
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'payouts' });
  await simulation.pass(1_000);
  await task.cancel();
  await task.outcome();
  expect(effects).toEqual([0, 1, 'refund']);
});

test.each([
  ['all', 'throws'],
  ['race', 'throws'],
  ['race', 'returns'],
])('each branch of Promise.%s cleans up, although the handler %s before that', async (combinator, end) => {
  const effects = [];
  const simulation = await stage([
    defineWorkflow('rent', { ...lenient, cleanupMs: HOUR }).handle(async (_, { step, sleep }) => {
      const marked = { cancellable: false };
      const rent = async (name, ms) => {
        await step(`create-${name}`, () => simulation.sleep(ms));
        try {
          await sleep(`use-${name}`, HOUR);
        } finally {
          await sleep(`drain-${name}`, 5_000 + ms, marked);
          await step(`destroy-${name}`, () => effects.push(name), marked);
        }
      };
      const all = Promise[combinator]([sleep('limit', HOUR), rent('a', 0), rent('b', 3_000)]);
      await (end === 'returns' ? all.catch(() => null) : all);
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'rent' });
  await simulation.pass(1_000);
  await task.cancel();
  await simulation.pass(60_000);
  expect([await task.status(), effects]).toEqual(['cancelled', ['a', 'b']]);
});

test('the log has the failure of a cleanup that Promise.all discards', async () => {
  const simulation = await stage([
    defineWorkflow('order', { ...lenient, cleanupMs: HOUR }).handle(async (_, { step, sleep }) => {
      const refund = () => step('refund', () => Promise.reject(new Error('503')), { cancellable: false });
      await Promise.all([sleep('limit', HOUR), sleep('ship', HOUR).catch(refund)]);
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'order' });
  await simulation.pass(1_000);
  await task.cancel();
  const pieces = [];
  for await (const piece of task.output()) pieces.push(piece);
  expect(JSON.stringify(pieces)).toContain('step refund failed during the cleanup: 503');
});

test.each([
  ['in a later step', 1_500, ['pay a', 'pay b', 'undo a', 'undo b']],
  ['in the first step', 500, ['pay a', 'undo a']],
])('a replay finds the signal aborted where the run did: %s', async (_name, cancelAfterMs, expected) => {
  const effects = [];
  const act = (text) => () => simulation.sleep(1_000).then(() => void effects.push(text));
  const simulation = await stage([
    defineWorkflow('payout', { ...lenient, cleanupMs: DAY }).handle(async (_, { step, sleep, signal }) => {
      const paid = [];
      try {
        for (const id of ['a', 'b', 'c']) {
          signal.throwIfAborted();
          await step(`pay-${id}`, act(`pay ${id}`));
          paid.push(id);
        }
      } finally {
        for (const id of paid) {
          await step(`undo-${id}`, act(`undo ${id}`), { cancellable: false });
          await sleep(`pause-${id}`, HOUR, { cancellable: false });
        }
      }
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'payout' });
  await simulation.pass(cancelAfterMs);
  await task.cancel();
  await task.outcome();
  expect(effects).toEqual(expected);
});
