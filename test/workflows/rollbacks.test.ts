/** Older code continues, after a rollback, the workflows that newer code with guards has run. */
import { expect, test } from 'vitest';
import { defineTask } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { logOf } from './support/log.ts';

/** Version `first` begins the task, version 2 gets its payment, and version 1 its next message. `redeploy` replaces the agent. */
async function rolledBack(flow, { first = 2, cleanupMs } = {}) {
  const simulation = await deployedFleet();
  const { fleet, deploy, pass } = simulation;
  const effects = [];
  let agent;
  const redeploy = async (version) => {
    await agent?.leave();
    const handler = defineTask('order', { version, cleanupMs }).handle(({ startVersion }, context) =>
      flow({
        ...context,
        isNew: version >= 2 && startVersion >= 2,
        act: (name) => context.step(name, () => void effects.push(name)),
      }),
    );
    agent = await deploy(`version${version}`, [handler]);
  };
  await redeploy(first);
  const task = await fleet.submit({ type: 'order' });
  await pass(1_000);
  await redeploy(2);
  await task.send({ type: 'paid' });
  await pass(5_000);
  await redeploy(1);
  const lowered = await fleet.lowerVersion('order', 1);
  await task.send({ type: 'packed' });
  await pass(60_000);
  return { ...simulation, task, effects, redeploy, lowered };
}

/** Version 2 has renamed the wait that wins the race. */
async function guardedRace({ isNew, act, receive, sleep }) {
  const paid = await Promise.race([
    receive(isNew ? 'settled' : 'paid', { type: 'paid' }),
    sleep('deadline', 30_000).then(() => null),
  ]);
  await act(paid === null ? 'reject' : 'accept');
  await receive('packed', { type: 'packed' });
  await act('ship');
}

async function guardedStep({ isNew, act, receive }) {
  await receive('paid', { type: 'paid' });
  await receive('packed', { type: 'packed' });
  if (isNew) await act('insure');
  await act('ship');
  await receive('arrived', { type: 'arrived' });
}

test.each([undefined, 60_000])(
  'a task that the older code refuses is finished by the newer (cleanupMs %s)',
  async (cleanupMs) => {
    const { fleet, task, effects, redeploy, killLeader } = await rolledBack(guardedRace, { cleanupMs });
    expect((await task.outcome()).status).toBe('failed');
    expect(await logOf(task)).toContain('deploy version 2 again and retry the task');
    await redeploy(2);
    await killLeader();
    await fleet.retry(task.id);
    expect([(await task.outcome()).status, effects]).toEqual(['completed', ['accept', 'ship']]);
    expect((await fleet.task(task.id)).startVersion).toBe(2);
  },
);

test('once the older code has gone on, the newer omits the guarded steps too', async () => {
  const { task, effects, redeploy, lowered } = await rolledBack(guardedStep);
  expect(lowered.warnings).toEqual([expect.stringContaining('guards do not protect version 1')]);
  await redeploy(2);
  await task.send({ type: 'arrived' });
  expect(await logOf(task)).toContain('startVersion is 1 from now on, also for version 2');
  expect(effects).toEqual(['ship']);
});

test('a task that the older code began gets no warning', async () => {
  const { task, effects, lowered } = await rolledBack(guardedStep, { first: 1 });
  await task.send({ type: 'arrived' });
  expect([lowered, await logOf(task), effects]).toEqual([{ count: 1 }, '', ['ship']]);
});
