/**
 * Programs of 0.8.0 that meet a rule of a later release. Each expects what it got on 0.8.0. Where a setting is given, the default differs,
 * because the former rule gave other programs a wrong result. The tests of that rule are in the folder of its feature.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { defineSource, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const MINUTE = 60_000;
const log = { debug() {}, info() {}, warn() {}, error() {} };
const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const aborted = (signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(null)));

async function site(settings = {}) {
  const sim = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  const { fleet } = await sim.joinFleet({ id: 'leader', log, settings });
  const join = (id, tasks) => sim.joinFleet({ id, log, electable: false, slots: 12, tasks });
  return { ...sim, fleet, join };
}

describe('a script that waits for daemons to spread', () => {
  async function cameras({ count = 12, settings = {} } = {}) {
    const sim = await site(settings);
    const owners = new Map();
    const join = (agent, { version = 1, open = () => undefined } = {}) =>
      sim.join(agent, [
        defineTask('watch', { version }).handle(async ({ name }, { signal }) => {
          open();
          owners.set(name, agent);
          await aborted(signal);
          owners.delete(name);
        }),
      ]);
    await join('old');
    await sim.fleet.submitMany(times(count, (i) => ({ type: 'watch', name: `camera-${i}`, daemon: true })));
    await sim.pass(2 * MINUTE);
    const on = (agent) => [...owners.values()].filter((each) => each === agent).length;
    return { ...sim, join, on };
  }

  test('finds a higher version with its share after 40 s', async () => {
    const { join, pass, on } = await cameras();
    await join('new', { version: 2 });
    await pass(40_000);
    expect([on('old'), on('new')]).toEqual([6, 6]);
  });

  test('is not held up by one daemon that fails for good on that version', async () => {
    const { join, pass, on } = await cameras();
    let starts = 0;
    const open = () => {
      if ((starts += 1) === 1) throw new DoNotRetry('this camera has been removed');
    };
    await join('new', { version: 2, open });
    await pass(40_000);
    expect([on('old'), on('new')]).toEqual([6, 5]);
  });

  test.each([0, 1])('loses only two daemons to a version on which %d work', async (working) => {
    const { join, pass, on } = await cameras();
    let starts = 0;
    const open = () => {
      if ((starts += 1) > working) throw new Error('bad build');
    };
    await join('new', { version: 2, open });
    await pass(12 * MINUTE);
    expect([on('old'), on('new')]).toEqual([10 - working, working]);
  });

  test.each([
    [60, 100],
    [90, 100],
    [120, 170],
  ])('finds an agent that fails for %d s with its share after %d s', async (failingSeconds, seconds) => {
    const { join, pass, on, world } = await cameras();
    const readyAt = world.now + failingSeconds * 1_000;
    const open = () => {
      if (world.now < readyAt) throw new Error('the driver is still loading');
    };
    await join('new', { open });
    await pass(seconds * 1_000);
    expect([on('old'), on('new')]).toEqual([6, 6]);
  });

  test('sees two daemons interrupted only once each by a broken agent', async () => {
    const { join, pass } = await cameras({ count: 2 });
    let interruptions = 0;
    const open = () => {
      interruptions += 1;
      throw new Error('no driver');
    };
    await join('new', { open });
    await pass(9 * MINUTE);
    expect(interruptions).toBe(2);
  });

  test.each([
    [180, {}],
    [40, { daemonProbationMs: 0 }],
  ])(
    'finds an agent that has crashed twice with its share after %d s, with %j',
    async (seconds, settings) => {
      const { join, pass, on, hostOf } = await cameras({ settings });
      for (let crash = 0; crash < 2; crash += 1) {
        await join('new');
        await pass(45_000);
        hostOf('new').crash();
      }
      await join('new');
      await pass(seconds * 1_000);
      expect([on('old'), on('new')]).toEqual([6, 6]);
    },
  );
});

test.each([
  ['no message of an added subject', [], {}],
  ['such a message and sourceWaitMs: 0', ['payments.refunded.o0'], { sourceWaitMs: 0 }],
])('a rollback of a wider source cancels no paid order, with %s', async (_, earlier, settings) => {
  const { fleet, join, pass, stream } = await site(settings);
  const order = defineWorkflow('order');
  const handler = order.handle((__, { receive }) =>
    receive('paid', { timeoutMs: MINUTE }).then(
      (message) => (message ? 'shipped' : 'cancelled'),
      () => 'cancelled',
    ),
  );
  const route = ({ subject }) => ({
    to: { type: order, name: subject.split('.')[2] },
    message: { type: 'paid' },
  });
  const payments = (version, subjects) =>
    defineSource('payments', { stream: 'PAYMENTS', version, subjects, route }).handle();
  const events = stream('PAYMENTS');
  await join('old', [handler, payments(1, ['payments.paid.*'])]);
  await pass(5_000);
  const canary = await join('new', [payments(2, ['payments.paid.*', 'payments.refunded.*'])]);
  await pass(10_000);
  await canary.leave();
  const run = await fleet.submit(order, null, { name: 'o1' });
  await pass(5_000);
  for (const subject of [...earlier, 'payments.paid.o1']) events.publish(subject, null);
  await pass(3 * MINUTE);
  expect(await run.result()).toBe('shipped');
});

describe('with cleanupsWait: false, cleanupMs bounds the wait for a cancelled run', () => {
  test.each([
    ['a pause', (fleet) => fleet.pause('tenant:a')],
    ['a used quota', (fleet) => fleet.limit('tenant:a', { starts: 1, perMs: 24 * 60 * MINUTE })],
  ])('whose cleanup %s holds', async (_, hold) => {
    const { fleet, join, pass } = await site({ cleanupsWait: false });
    const order = defineWorkflow('order', { cleanupMs: MINUTE });
    let releases = 0;
    await join('worker', [
      defineTask('mail').handle(() => null),
      order.handle(async (__, { step, receive }) => {
        try {
          await receive('payment');
        } finally {
          await step('release', () => (releases += 1), { cancellable: false });
        }
      }),
    ]);
    const run = await fleet.submit(order, null, { group: 'tenant:a' });
    await pass(5_000);
    await hold(fleet);
    await fleet.submit({ type: 'mail', group: 'tenant:a' });
    await pass(1_000);
    await run.cancel();
    await pass(MINUTE + 5_000);
    expect([(await fleet.task(run.id)).status, releases]).toEqual(['cancelled', 0]);
  });
});

test.each([
  ['unlistedAgentsResume: false', { unlistedAgentsResume: false }, {}],
  ['runTimeoutMs', {}, { runTimeoutMs: 15 * MINUTE }],
])('with %s, a handler that a long outage has left stuck runs again', async (_, settings, options) => {
  const { fleet, join, pass, hostOf } = await site(settings);
  const download = defineTask('download');
  await join('edge', [
    download.handle(({ attempt }, { signal }) => (attempt === 1 ? aborted(signal) : 'done')),
  ]);
  const { id } = await fleet.submit(download, null, options);
  await pass(3_000);
  hostOf('edge').cut();
  await pass(11 * MINUTE);
  hostOf('edge').heal();
  await pass(5 * MINUTE);
  expect(await fleet.task(id)).toMatchObject({ status: 'completed', result: 'done' });
});

test('removing a limit and setting it again resets its quota', async () => {
  const { fleet, join, pass } = await site();
  let sent = 0;
  await join('worker', [defineTask('mail').handle(() => (sent += 1))]);
  const quota = { starts: 5, perMs: 24 * 60 * MINUTE };
  await fleet.limit('type:mail', quota);
  await fleet.submitMany(times(5, () => ({ type: 'mail' })));
  await pass(MINUTE);
  await fleet.limit('type:mail', null);
  await fleet.limit('type:mail', quota);
  await fleet.submitMany(times(6, () => ({ type: 'mail' })));
  await pass(MINUTE);
  expect(sent).toBe(10);
});
