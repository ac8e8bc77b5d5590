/** What a repair means for the work around a message: the keys after `skip`, and the deadlines after `from`. */
import { expect, test } from 'vitest';
import { DoNotRetry } from '../../../src/index.ts';
import { DAY, HOUR, MINUTE, stage } from '../support/workflow-stage.ts';

test.each([
  [{ skip: true }, 1, 2],
  [{ skip: true, from: 'job' }, 2, 0],
])(
  'a retry with %j warns unless the next message gets a new key',
  async (options, keyCount, warningCount) => {
    const calls = [];
    const { fleet, pass, sleep } = await stage({
      order: async (_, { step, receive }) => {
        const job = await receive('job');
        await step('pay', async ({ key }) => {
          calls.push({ job, key });
          // The second message must be stored before the first has failed the task.
          await sleep(1_000);
          throw new DoNotRetry('no receipt');
        });
      },
    });
    const task = await fleet.submit({ type: 'order' });
    await pass(MINUTE);
    for (const job of [1, 2]) await task.send(job);
    await pass(MINUTE);
    const warnings = [...(await fleet.planRetry(task.id, options)).warnings];
    await fleet.retry(task.id, { ...options, onWarning: (warning) => warnings.push(warning) });
    await pass(MINUTE);
    expect(calls.map(({ job }) => job)).toEqual([1, 2]);
    expect(new Set(calls.map(({ key }) => key)).size).toBe(keyCount);
    expect(warnings).toEqual(Array(warningCount).fill(expect.stringContaining('step pay keeps its key')));
  },
);

test.each([
  { afterMs: 2 * DAY, warning: /start again.*: deadline$/ },
  { afterMs: HOUR, warning: /may now end first: deadline$/ },
])('from restores a timely message beside its deadline: %j', async ({ afterMs, warning }) => {
  let isDown = true;
  const { fleet, pass } = await stage({
    claim: async (_, { step, receive, sleep }) => {
      const deadline = sleep('deadline', DAY);
      await step('check', () => null);
      await step('open', () => null);
      if ((await Promise.race([receive('approval'), deadline])) === undefined) return 'denied';
      return step('pay', () => (isDown ? Promise.reject(new DoNotRetry('503')) : 'paid'));
    },
  });
  const task = await fleet.submit({ type: 'claim' });
  await pass(MINUTE);
  await task.send('yes');
  await pass(afterMs);
  isDown = false;
  const warnings = [...(await fleet.planRetry(task.id, { from: 'open' })).warnings];
  await fleet.retry(task.id, { from: 'open', onWarning: (each) => warnings.push(each) });
  expect(await fleet.handle(task.id).result()).toBe('paid');
  expect(warnings).toEqual(Array(2).fill(expect.stringMatching(warning)));
});

test('after a finally, a failed child is retried by itself, and from its call repeats every child', async () => {
  let isDown = true;
  const paid: unknown[] = [];
  let failed = '';
  const { fleet, outcome, pass } = await stage({
    pay: ({ id, payload }) => {
      if (payload === 0 || !isDown) return paid.push(payload);
      failed = id;
      throw new DoNotRetry('503');
    },
    batch: async (_, { call, step }) => {
      try {
        await call(
          'payouts',
          [0, 1].map((payload) => ({ type: 'pay', payload })),
        );
      } finally {
        await step('log', () => null);
      }
    },
  });
  const { id } = await outcome('batch');
  isDown = false;
  await fleet.retry(failed);
  await pass(MINUTE);
  expect([paid, (await fleet.task(id)).status]).toEqual([[0, 1], 'failed']);
  await fleet.retry(id, { from: 'payouts' });
  await fleet.handle(id).result();
  expect(paid).toHaveLength(4);
});
