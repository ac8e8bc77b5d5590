/** A cancellation that skips a workflow's `catch` is noticed by the leader, and by the check before a deployment. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineActor, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { warningLog } from '../support/warnings.ts';
import { valueFleet } from '../simulation/support/value-fleet.ts';

const paidOrder = async (_, { step, receive }) => {
  await step('charge', () => 'charged');
  await receive('packed');
};

async function shopWith(tasks, settings = {}) {
  const { warnings, log } = warningLog(/cleanupMs/);
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'shop', log, slots: 10, tasks, settings });
  const cancelThree = async (type, afterMs = 1_000) => {
    const runs = await fleet.submitMany([0, 1, 2].map((payload) => ({ type, payload })));
    await simulation.pass(afterMs);
    for (const run of runs) await run.cancel();
    await simulation.pass(5_000);
  };
  return { simulation, fleet, warnings, cancelThree };
}

describe('the leader', () => {
  test('warns once for each type, names the step and the remedy, and stays healthy', async () => {
    const { fleet, warnings, cancelThree } = await shopWith([
      defineWorkflow('order').handle(paidOrder),
      defineTask('legacy').handle(paidOrder),
    ]);
    await cancelThree('order');
    await cancelThree('legacy');
    expect(warnings).toEqual([
      expect.stringMatching(
        /^a run of order was cancelled after step charge.*give the type cleanupMs.*false/,
      ),
      expect.stringMatching(/^a run of legacy was cancelled/),
    ]);
    expect((await fleet.status()).health).toBe('healthy');
  });

  test.each([
    [undefined, 1],
    [false, 0],
  ])('reads the steps of a cold run, with cleanup: %s', async (cleanup, count) => {
    const order = defineWorkflow('order', { cleanup });
    const { warnings, log } = warningLog(/cleanupMs/);
    const settings = { coldAfterMs: 1_000, warmBytes: 1, formatDelayMs: 1, cacheBytesMax: 1 };
    const { fleet, pass, state } = await valueFleet({ machines: [order.handle(paidOrder)], log, settings });
    const run = await fleet.submit(order, 'tea'.repeat(1_000));
    await pass(30_000);
    expect(state.tasks.get(run.id).durable.saved.size).toBe(0);
    await run.cancel();
    await pass(5_000);
    expect(warnings).toHaveLength(count);
  });

  test('warns of an expiry too', async () => {
    const order = defineWorkflow('order');
    const { simulation, fleet, warnings } = await shopWith([order.handle(paidOrder)]);
    await fleet.submit(order, null, { expiresMs: 2_000 });
    await simulation.pass(5_000);
    expect(warnings).toEqual([expect.stringMatching(/^a run of order expired after step charge/)]);
  });

  test('counts a finished child, and not an open one', async () => {
    const calling = (type, child) =>
      defineWorkflow(type).handle(async (_, { call, receive }) => {
        await call('charge', { type: child });
        await receive('packed');
      });
    const { warnings, cancelThree } = await shopWith([
      calling('waiting', 'unhandled'),
      calling('paid', 'charge'),
      defineTask('charge').handle(() => 'charged'),
    ]);
    await cancelThree('waiting');
    await cancelThree('paid');
    expect(warnings).toEqual([expect.stringMatching(/^a run of paid was cancelled after call charge/)]);
  });

  test.each([
    ['a time as cleanupMs', defineWorkflow('order', { cleanupMs: 60_000 }).handle(paidOrder)],
    ['cleanup: false', defineWorkflow('order', { cleanup: false }).handle(paidOrder)],
    [
      'no finished step',
      defineWorkflow('order').handle((_, { sleep, receive }) => sleep('a', 1).then(() => receive('b'))),
    ],
    [
      'only a saved value',
      defineTask('order').handle((_, { save, receive }) => save('a', 1).then(() => receive('b'))),
    ],
    ['a machine', defineMachine('order', createMachine({ initial: 'open', states: { open: {} } })).handle()],
  ])('is silent for %s', async (_, handler) => {
    const { warnings, cancelThree } = await shopWith([handler]);
    await cancelThree('order');
    expect(warnings).toEqual([]);
  });

  test('is silent for an actor in its first call, and for a failure hook, which cannot have the option', async () => {
    const charge = ({ step, sleep }) => step('charge', () => 1).then(() => sleep('wait', 60_000));
    const account = defineActor('account', { strict: true, state: () => ({}), methods: { charge } });
    const failing = defineTask('failing').handle(() => Promise.reject(new Error('no')), {
      onFailure: (_, context) => charge(context),
    });
    const { simulation, fleet, warnings } = await shopWith([account.handle(), failing]);
    await fleet.actor(account, 'ada').send('charge');
    await fleet.submit({ type: 'failing', maxRetries: 0 });
    await simulation.pass(5_000);
    const { tasks } = await fleet.tasks({ status: 'suspended' });
    expect(tasks).toHaveLength(2);
    for (const { id } of tasks) await fleet.cancel(id);
    await simulation.pass(5_000);
    expect(warnings).toEqual([]);
  });
});

test('a run with cleanup: false replays, also on code without it', async () => {
  const order = defineWorkflow('order', { cleanup: false });
  const { simulation, fleet } = await shopWith([order.handle(paidOrder)]);
  const run = await fleet.submit(order);
  await simulation.pass(1_000);
  expect(await fleet.check(defineWorkflow('order').handle(paidOrder))).toMatchObject({
    counts: { follows: 1 },
  });
  await run.send('packed');
  expect(await run.outcome()).toMatchObject({ status: 'completed' });
});

test('cleanupMs: true is refused', () => {
  expect(() => defineWorkflow('order', { cleanupMs: true })).toThrow(/^cleanupMs must be/);
});

test('the check lists the open runs that a new cleanupMs does not cover, and stays ok', async () => {
  const [before, after] = [{}, { cleanupMs: 60_000 }].map((options) =>
    defineWorkflow('order', options).handle(paidOrder),
  );
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'leader' });
  const fleet = await simulation.connectFleet();
  const ids = [];
  for (const handler of [before, after]) {
    const agent = await simulation.joinFleet({ id: 'shop', tasks: [handler] });
    ids.push((await fleet.submit({ type: 'order' })).id);
    await simulation.pass(1_000);
    await agent.leave();
  }
  await fleet.submit({ type: 'order' });

  expect(await fleet.check(after)).toMatchObject({
    ok: true,
    warnings: [expect.stringContaining(`does not cover 1 open run that began without it: ${ids[0]}.`)],
  });
  expect(await fleet.check(before)).not.toHaveProperty('warnings');
});

test.each([{ cleanup: true }, { cleanup: 60_000 }, { cleanup: false, cleanupMs: 60_000 }])(
  'a type with %j is refused',
  (options) => {
    expect(() => defineWorkflow('order', options)).toThrow(
      expect.objectContaining({ code: 'INVALID', fields: [expect.objectContaining({ field: 'cleanup' })] }),
    );
  },
);
