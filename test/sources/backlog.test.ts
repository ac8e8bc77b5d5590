/** A source's backlog stays in its stream while clients need the capacity. */
import { expect, test } from 'vitest';
import { defineActor, defineTask } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { range, readings } from './support/source-site.ts';

async function backlog(kind = 'tasks') {
  const sim = simulateFleet({ seed: 1 });
  const work = () => sim.sleep(4_000);
  const actor = defineActor('slow', { state: () => ({}), methods: { add: ({ step }) => step('add', work) } });
  const payload = 'x'.repeat(7_000);
  const [handler, item] =
    kind === 'tasks'
      ? [defineTask('slow').handle(work), { task: { type: 'slow' } }]
      : [actor.handle(), { to: { type: actor, name: 'a' }, message: { type: 'add', argument: payload } }];
  const settings = {
    tasksMax: 100,
    endedTasksMax: 10,
    keptBytesMax: 1_000_000,
    entryBytesMax: 32_000,
    payloadBytesMax: 8_000,
  };
  const tasks = [handler, readings({ route: () => item }).handle()];
  const join = (id) => sim.joinFleet({ id, settings, slots: 1, tasks });
  const agent = await join('ada');
  const fill = async () => {
    for (const n of range(1, 40)) {
      for (const each of range(1, 5)) sim.stream('DEVICES').publish('dev.a', n * each);
      await sim.pass(50);
    }
  };
  return { ...sim, agent, join, fill };
}

async function fullnessOf(fleet) {
  const { limits } = (await fleet.status()).capacity;
  return Math.max(...limits.map(({ used, max }) => used / max));
}

test.each(['tasks', 'calls'])(
  'a backlog of %s leaves room for clients, also under a new leader',
  async (kind) => {
    const { agent, join, fill, pass } = await backlog(kind);
    await fill();
    const [before] = (await agent.fleet.status()).sources;
    const { fleet } = await join('bob');
    await agent.leave();
    await pass(45_000);
    expect(await fullnessOf(fleet)).toBeLessThan(0.9);
    const [after] = (await fleet.status()).sources;
    expect(after.position).toBeGreaterThan(before.position);
    expect(after.behindSince).toBeGreaterThan(0);
  },
);

test('a backlog that does not shrink lets the source go on', async () => {
  const {
    agent: { fleet },
    fill,
    pass,
  } = await backlog();
  await fleet.pause('type:slow');
  await fill();
  await pass(20_000);
  const [{ reason, heldBy }] = (await fleet.status()).sources;
  expect([reason, (await fleet.task(heldBy)).type]).toEqual([
    expect.stringContaining('% of tasksMax'),
    'slow',
  ]);
  await pass(15_000);
  expect(await fullnessOf(fleet)).toBeGreaterThan(0.95);
});

test('a source does not wait for its backlog during a hold', async () => {
  const { world, hostOf, join, fill, pass } = await backlog();
  const backup = world.ledger('default').backUp();
  hostOf('ada').crash();
  backup.restore({ hold: true });
  const { fleet } = await join('bob');
  await pass(20_000);
  await fill();
  expect(await fullnessOf(fleet)).toBeGreaterThan(0.95);
});
