/** Cancellations that meet a crash, inner steps and open waits. */
import { expect, test } from 'vitest';
import { Cancelled, defineTask } from '../../src/index.ts';
import { DAY, HOUR, stage } from '../simulation/support/workflow-stage.ts';

test('waits for a step that a crash has cut off, and then cleans up after it', async () => {
  const seen: unknown[] = [];
  const simulation = await stage([
    defineTask('rent', { cleanupMs: HOUR }).handle(async (_, context) => {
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
    defineTask('rent', { cleanupMs: HOUR }).handle(async (_, { step }) => {
      const tries = { retries: 9, backoff: { firstMs: 10_000 } };
      const poll = () => Promise.reject(new Error(String(seen.push('poll'))));
      await step('outer', () =>
        Promise.all([
          step('poll', poll, tries),
          step('pay', ({ signal }) => simulation.sleep(2_000).then(() => seen.push(signal.aborted)), {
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

test('a type without cleanupMs runs its whole finally block, also while it watches for a message', async () => {
  const seen: unknown[] = [];
  const simulation = await stage({
    work: async (_, { step, receive }) => {
      try {
        await Promise.all([step('work', () => simulation.sleep(5_000)), receive('stop')]);
      } finally {
        seen.push(await step('undo', () => 'ran').catch((error: unknown) => (error as Error).message));
      }
    },
  });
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
    defineTask('order', { cleanupMs: HOUR }).handle((_, context) =>
      work({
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
