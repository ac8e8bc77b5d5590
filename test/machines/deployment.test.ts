/** Instances while agents run different code for their machine. */
import { describe, expect, test } from 'vitest';
import { createMachine, sendTo, setup } from 'xstate';
import { defineMachine, fromTask, named } from '../../src/machines/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';

const defaults = { maxRetries: 0 };
const states = { open: { on: { close: 'closed' } }, closed: {} };
const before = defineMachine('order', createMachine({ initial: 'open', states }), { defaults });
const holding = createMachine({
  initial: 'open',
  states: { ...states, open: { on: { close: 'closed', hold: 'held' } }, held: { on: { close: 'closed' } } },
});
const after = defineMachine('order', holding, { defaults, version: 2 });
/** New code whose author forgot to raise the version. */
const unraised = defineMachine('order', holding, { defaults });

/** Starts an instance through a client, and sends it a message from another machine. */
const boss = defineMachine(
  'boss',
  setup({ actors: { order: fromTask(after) } }).createMachine({
    invoke: { id: 'child', src: 'order' },
    entry: sendTo(named(after, 'two', { orStart: null }), { type: 'hold' }),
    on: { hold: { actions: sendTo('child', { type: 'hold' }) } },
  }),
);

describe('with a raised version', () => {
  test('an event of the new code does not reach an old agent, whether a client or a machine sends it', async () => {
    const { fleet, deploy, pass } = await deployedFleet();
    await deploy('old', [before.handle(), boss.handle()]);
    for (const name of ['one', 'two']) await fleet.submit(before, null, { name });
    await pass(1_000);
    await fleet.named(after, 'one').send({ type: 'hold' });
    await (await fleet.submit(boss, null)).send({ type: 'hold' });
    await pass(5_000);
    await deploy('new', [after.handle()]);
    await pass(5_000);
    expect((await fleet.tasks({ type: 'order', state: 'held' })).total).toBe(3);
  });

  test('a wrapped handler that keeps the fields of its item still announces it', async () => {
    const { fleet, deploy } = await deployedFleet();
    const item = after.handle();
    await deploy('new', [{ ...item, handler: (task, context) => item.handler(task, context) }]);
    await fleet.named(after, 'one').send({ type: 'hold' }, { orStart: null });
    await fleet.named(after, 'one').waitFor('held', { timeoutMs: 5_000 });
  });
});

describe('a stored state that some code does not know', () => {
  async function held() {
    const simulation = await deployedFleet();
    const { fleet, deploy, pass } = simulation;
    const knowing = await deploy('knowing', [unraised.handle()]);
    const instance = fleet.named(unraised, 'one');
    const { id } = await instance.send({ type: 'hold' }, { orStart: null });
    await instance.waitFor('held');
    for (const each of ['old1', 'old2']) await deploy(each, [before.handle()]);
    await fleet.drain('knowing');
    await instance.send({ type: 'close' });
    await pass(30_000);
    return { ...simulation, knowing, instance, id };
  }

  test('is left to other code after one attempt, and uses no retry', async () => {
    const { fleet, instance, id } = await held();
    expect(await fleet.task(id)).toMatchObject({ status: 'pending', attempt: 2 });
    const { agents } = await fleet.explain(id);
    expect(agents.find((agent) => agent.id === 'old2')?.obstacles[0]?.text).toContain('does not know');
    await fleet.resume('knowing');
    await instance.waitFor('closed');
  });

  test('fails once no agent has other code', async () => {
    const { knowing, instance } = await held();
    await knowing.leave();
    expect((await instance.outcome()).error?.code).toBe('MACHINE_CHANGED');
  });

  test('fails after each other code has been tried', async () => {
    const { fleet, deploy, knowing, instance, id } = await held();
    const third = defineMachine('order', createMachine({ initial: 'x', states: { x: {} } }));
    await deploy('third', [third.handle()]);
    await knowing.leave();
    expect((await instance.outcome()).error?.code).toBe('MACHINE_CHANGED');
    expect((await fleet.task(id)).attempt).toBe(3);
  });

  test('goes back to the lower version if the higher one cannot convert it', async () => {
    const { fleet, deploy, pass } = await deployedFleet();
    await deploy('old', [before.handle()]);
    const instance = fleet.named(before, 'one');
    await fleet.submit(before, null, { name: 'one' });
    await instance.waitFor('open');
    const renamed = defineMachine('order', createMachine({ initial: 'x', states: { x: {} } }), {
      version: 2,
    });
    await deploy('new', [renamed.handle()]);
    await fleet.drain('old');
    await instance.send({ type: 'close' });
    await pass(5_000);
    await fleet.resume('old');
    await instance.waitFor('closed', { timeoutMs: 5_000 });
  });
});
