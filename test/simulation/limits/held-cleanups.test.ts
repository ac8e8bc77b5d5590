/** A pause or a limit delays a cleanup, and does not use up its `cleanupMs`. */
import { describe, expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { delayedWork, times } from '../support/delayed-work.ts';
import { DAY, HOUR, MINUTE } from '../support/schedule-fleet.ts';

const order = defineWorkflow('order', { cleanupMs: 10 * MINUTE });
const release = defineTask('release');
const firm = { cancellable: false };

/** The payload of an order says how it cleans up. */
async function shop(how, { orders = 1, ...options } = {}) {
  const released = [];
  const stock = defineActor('stock', {
    state: () => ({}),
    methods: { release: () => void released.push(1) },
  });
  const handler = order.handle(async ({ payload }, { step, receive, call, sleep, request }) => {
    try {
      await receive('payment');
    } finally {
      if (payload === 'hangs') await receive('never', firm);
      if (payload === 'slowly') await sleep('wait', 8 * MINUTE, firm);
      if (payload === 'child') await call('release', release.task(null), firm);
      else if (payload === 'actor')
        await request('release', { type: stock, name: 'main' }, { type: 'release' }, firm);
      else await step('release', () => void released.push(1), firm);
    }
  });
  const site = await delayedWork(
    (sim) => [
      handler,
      stock.handle(),
      release.handle(() => void released.push(1)),
      defineTask('busy').handle(({ payload }) => sim.sleep(payload)),
    ],
    options,
  );
  const [task] = await site.fleet.submitMany(times(orders, () => order.task(how, { group: 'tenant:a' })));
  await site.pass(5_000);
  const status = async () => (await site.fleet.task(task.id)).status;
  return { ...site, task, released, status, cancel: () => site.fleet.cancelMany({ type: 'order' }) };
}

describe('a pause', () => {
  test('that holds cleanups gets one warning for their type, with the remedy', async () => {
    const lines = [];
    const log = { ...silentLog, warn: (_, text) => lines.push(text), child: () => log };
    const { fleet, pass, cancel } = await shop('step', { orders: 3, log });
    await fleet.pause('tenant:a');
    await cancel();
    await pass(MINUTE);
    expect(lines.filter((text) => text.includes('cleanup'))).toEqual([
      expect.stringMatching(/a pause holds the cleanup of a run of order.*cancel \S+ --force/),
    ]);
  });

  test.each([
    ['slowly', 'tenant:a', 9 * MINUTE],
    ['slowly', '*', 3 * DAY],
    ['child', 'type:release', HOUR],
    ['actor', 'type:stock', HOUR],
  ])('lets a cleanup (%s) finish after %s was paused for %d ms', async (how, name, ms) => {
    const { fleet, pass, released, status, cancel, failOver } = await shop(how);
    await fleet.pause(name);
    await cancel();
    await pass(ms);
    await failOver();
    expect(released).toEqual([]);
    await fleet.resume(name);
    await pass(9 * MINUTE);
    expect([released, await status()]).toEqual([[1], 'cancelled']);
  });

  test('makes cleanupMs count from the resume', async () => {
    const { fleet, pass, status, cancel, task } = await shop('hangs');
    await fleet.pause('tenant:*');
    await cancel();
    await pass(HOUR);
    expect((await fleet.explain(task.id)).text).toMatch(
      /cleanupMs counts from the resume.*tenant:\* was paused/,
    );
    const { since, until } = (await fleet.task(task.id)).cleanup;
    expect(Math.round((until - since) / MINUTE)).toBe(70);
    await fleet.resume('tenant:*');
    await pass(9 * MINUTE);
    expect(await status()).toBe('suspended');
    await pass(2 * MINUTE);
    expect(await status()).toBe('cancelled');
  });

  test('that has not held the cleanup changes nothing, and neither does a limit with capacity', async () => {
    const { fleet, pass, status, cancel } = await shop('hangs');
    await fleet.limit('*', { running: 5 });
    await cancel();
    await pass(MINUTE);
    await fleet.pause('tenant:a');
    await pass(10 * MINUTE);
    expect(await status()).toBe('cancelled');
  });

  test('does not keep force from ending the cleanup', async () => {
    const { fleet, pass, status, cancel, task } = await shop('step');
    await fleet.pause('*');
    await cancel();
    await pass(HOUR);
    await fleet.cancel(task.id, { force: true });
    expect(await status()).toBe('cancelled');
  });
});

describe('a limit', () => {
  test.each([
    ['step', 'tenant:a'],
    ['child', 'type:release'],
  ])('lets each cleanup (%s) take its turn under %s', async (how, name) => {
    // With one slot, most cleanups wait for the agent before the limit is full.
    const { fleet, pass, released, cancel } = await shop(how, { orders: 12, slots: 1 });
    await fleet.limit(name, { starts: 3, perMs: HOUR });
    await cancel();
    await pass(4 * HOUR);
    expect(released).toHaveLength(12);
  });

  test('stops cleanupMs only for as long as it holds the cleanup', async () => {
    const { fleet, pass, status, cancel } = await shop('hangs');
    await fleet.limit('tenant:a', { running: 1 });
    await fleet.submit({ type: 'busy', payload: 20 * MINUTE, group: 'tenant:a' });
    await cancel();
    await pass(29 * MINUTE);
    expect(await status()).toBe('suspended');
    await pass(2 * MINUTE);
    expect(await status()).toBe('cancelled');
  });

  test('delays the end of a cleanup by at most a day', async () => {
    const { fleet, pass, status, cancel, released } = await shop('step');
    await fleet.limit('tenant:a', { starts: 1, perMs: 7 * DAY });
    await fleet.submit({ type: 'busy', payload: 1, group: 'tenant:a' });
    await cancel();
    await pass(DAY + 9 * MINUTE);
    expect(await status()).toBe('pending');
    await pass(2 * MINUTE);
    expect([released, await status()]).toEqual([[], 'cancelled']);
  });
});
