/** A retired agent gets only the tasks that need its build. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { MINUTE } from '../simulation/support/workflow-stage.ts';

/** One order has begun on the faulty build, whose agent is then retired. `ran` lists the builds that have begun an order since. */
async function rolledBack({ good = 1, faulty = 2 } = {}) {
  const simulation = await deployedFleet();
  const { fleet, deploy, pass } = simulation;
  const ran = [];
  const build = (name, version) => {
    const order = defineWorkflow('order', { version });
    return [
      order.handle(async ({ payload }, { step, receive, call, start, send, continueAsNew }) => {
        if (payload === 'short') return name;
        await step(`charge-${name}`, () => void ran.push(name));
        const next = await receive('next');
        if (next === 'start') return start('other', order.task('short'));
        if (next === 'orStart')
          return send('other', { type: 'order', name: 'other', orStart: 'short' }, 'go');
        if (next === 'child') return call('part', order.task('short'));
        return next === 'successor' ? continueAsNew('short') : name;
      }),
    ];
  };
  const kept = await deploy('kept', build('faulty', faulty));
  const begun = await fleet.submit({ type: 'order' });
  await pass(1_000);
  const other = await deploy('other', build('good', good));
  await fleet.retire('kept', { reason: 'rolled back' });
  ran.length = 0;
  return { ...simulation, kept, other, begun, ran, build };
}

test.each([
  [1, 2],
  [1, 1],
  [2, 2],
])('with versions %i and %i, it finishes its own tasks and gets no others', async (good, faulty) => {
  const { fleet, pass, begun, ran } = await rolledBack({ good, faulty });
  const tasks = await fleet.submitMany(Array.from({ length: 20 }, () => ({ type: 'order' })));
  await pass(1_000);
  await Promise.all([begun, ...tasks].map((each) => each.send('end')));
  await pass(MINUTE);
  expect(ran).toEqual(Array(20).fill('good'));
  expect(await fleet.task(begun.id)).toMatchObject({ result: 'faulty' });
  for (const { id } of tasks) expect(await fleet.task(id)).toMatchObject({ result: 'good', attempt: 2 });
  expect(await fleet.status()).toMatchObject({ health: 'healthy', agents: { alive: 3 } });
});

test.each(['child', 'successor'])('it begins a %s that needs its version', async (next) => {
  const { begun } = await rolledBack();
  await begun.send(next);
  expect(await begun.result()).toBe('faulty');
});

test.each(['start', 'orStart'])(
  "it begins the task of a workflow's %s that needs its version",
  async (next) => {
    const { fleet, begun, pass } = await rolledBack();
    await begun.send(next);
    await pass(MINUTE);
    expect((await fleet.tasks({ status: 'completed' })).total).toBe(2);
  },
);

test('it begins no task of a client or schedule, unless that names it', async () => {
  const { fleet, pass } = await rolledBack();
  const task = { type: 'order', payload: 'short', minVersion: 2 };
  const waiting = await fleet.submit(task);
  await fleet.schedule('often', { everyMs: MINUTE, task });
  await pass(3 * MINUTE);
  expect((await fleet.tasks({ status: 'pending' })).total).toBe(2);
  const { text, agents } = await fleet.explain(waiting.id);
  expect(text).toContain('only retired agents');
  expect(agents.filter(({ canTake }) => canTake)).toEqual([]);
  expect((await fleet.status()).reasons.join()).toContain('retired');
  expect(await (await fleet.submit({ ...task, agent: 'kept' })).result()).toBe('faulty');
  await fleet.resume('kept');
  expect(await waiting.result()).toBe('faulty');
});

test('it lasts through an election and an update, and through a restart only with the option', async () => {
  const { fleet, pass, deploy, kept, build } = await rolledBack();
  await fleet.elect();
  kept.update({ slots: 3 });
  await pass(5_000);
  expect(await fleet.agent('kept')).toMatchObject({ state: 'alive', slots: 3, retired: true });
  await kept.leave();
  const again = await deploy('kept', build('faulty', 2), { retired: true });
  expect((await fleet.agent('kept')).retired).toBe(true);
  await again.leave();
  await deploy('kept', build('faulty', 2));
  expect((await fleet.agent('kept')).retired).toBeUndefined();
});

test('it is refused for an unknown agent', async () => {
  const { fleet } = await deployedFleet();
  await expect(fleet.retire('nobody')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});
