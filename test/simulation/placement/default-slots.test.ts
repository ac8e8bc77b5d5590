/** An agent without `slots` has one slot for plain tasks, ten for workflows, and ten for actors and machines. */
import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { defineActor, defineTask, defineWorkflow } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/sdk.ts';
import { fewProbes } from '../support/idle.ts';

const numbers = (length) => Array.from({ length }, (_, i) => i);
const HOUR_MS = 3_600_000;

/** Each handler works for as many milliseconds as its payload says, and ignores its signal. */
async function shop({ slots = undefined as number | undefined } = {}) {
  const sim = simulateFleet({ seed: 1 });
  const running = { tasks: 0, workflows: 0, actors: 0 };
  const most = { ...running };
  const work = async (pool, ms) => {
    running[pool] += 1;
    most[pool] = Math.max(most[pool], running[pool]);
    await sim.sleep(ms);
    running[pool] -= 1;
  };
  const stock = defineActor('stock', {
    state: () => ({}),
    methods: { take: ({ step }, ms: number) => step('take', () => work('actors', ms)) },
  });
  const door = createMachine({
    initial: 'opening',
    states: { opening: { invoke: { src: 'open', onDone: 'open' } }, open: { type: 'final' } },
  }).provide({ actors: { open: fromPromise(() => sim.sleep(1_000)) } });
  const tasks = [
    { type: 'bare', handler: ({ payload }) => work('tasks', payload) },
    defineTask('plain').handle(({ payload }) => work('tasks', payload)),
    defineTask('failing').handle(() => Promise.reject(new Error('no')), {
      onFailure: () => 'handled',
    }),
    defineWorkflow('flow').handle(({ payload }, { step }) => step('work', () => work('workflows', payload))),
    defineWorkflow('order').handle((_, { step }) =>
      step('reserve', async () => {
        await fleet.actor(stock, 'tea').call('take', 10);
        await (await fleet.submit({ type: 'plain', payload: 10 })).result();
      }),
    ),
    stock.handle(),
    defineMachine('door', door).handle(),
  ];
  const shared = { log: silentLog, settings: fewProbes };
  const leaders = [
    await sim.joinFleet({ id: 'first', ...shared }),
    await sim.joinFleet({ id: 'second', ...shared }),
  ];
  const agent = await sim.joinFleet({ id: 'shop', electable: false, slots, tasks, ...shared });
  const fleet = await sim.connectFleet({ log: silentLog });
  const submit = (count, type, payload, options = {}) =>
    Promise.all(numbers(count).map(() => fleet.submit({ type, payload, ...options })));
  const fill = async (ms) => {
    for (const type of ['bare', 'plain', 'flow']) await submit(12, type, ms);
    for (const i of numbers(12)) await fleet.actor(stock, `item${i}`).send('take', ms);
    await sim.pass(2_000);
  };
  const view = async () => (await fleet.agents()).find(({ id }) => id === 'shop')!;
  const statuses = async (handles) =>
    new Set(await Promise.all(handles.map(async ({ id }) => (await fleet.task(id)).status)));
  return { sim, fleet, agent, leaders, running, most, submit, fill, view, statuses };
}

const full = { tasks: 1, workflows: 10, actors: 10 };

describe('an agent without slots', () => {
  test('runs one plain task, ten workflows and ten actors at once, also after a fail-over', async () => {
    const { sim, fill, view, running, most } = await shop();
    await fill(20_000);
    expect(running).toEqual(full);
    expect(await view()).toMatchObject({
      slots: 21,
      running: 21,
      load: 1,
      pools: Object.entries(full).map(([name, slots]) => ({ name, slots, running: slots })),
    });
    sim.hostOf('first').crash();
    await sim.pass(600_000);
    expect(most).toEqual(full);
    expect(await view()).toMatchObject({ running: 0 });
  });

  test('finishes a backlog of workflows whose steps wait for an actor and a plain task', async () => {
    const { sim, submit, statuses } = await shop();
    const orders = await submit(30, 'order', null);
    await sim.pass(20_000);
    expect(await statuses(orders)).toEqual(new Set(['completed']));
  });

  test('runs a machine, its promise and a failure hook beside a long plain task', async () => {
    const { sim, fleet, submit, statuses } = await shop();
    await submit(1, 'failing', null, { maxRetries: 0, priority: 9 });
    await submit(1, 'plain', HOUR_MS);
    const doors = await submit(12, 'door', null);
    await sim.pass(20_000);
    const { tasks: hooks } = await fleet.tasks({ type: 'failing:failed' });
    expect(hooks).toHaveLength(1);
    expect(await statuses([...doors, ...hooks])).toEqual(new Set(['completed']));
  });

  test('counts a hung handler in its own pool until it returns', async () => {
    const { sim, fleet, submit, view, statuses } = await shop();
    await submit(10, 'flow', 60_000, { runTimeoutMs: 1_000, maxRetries: 0 });
    await sim.pass(20_000);
    const [flows, plains] = [await submit(1, 'flow', 0), await submit(1, 'plain', 0)];
    await sim.pass(5_000);
    expect([await statuses(flows), await statuses(plains)]).toEqual([
      new Set(['pending']),
      new Set(['completed']),
    ]);
    expect((await fleet.explain(flows[0].id)).agents).toContainEqual(
      expect.objectContaining({ id: 'shop', obstacles: [expect.objectContaining({ kind: 'slots' })] }),
    );
    expect((await fleet.status()).health).toBe('degraded');
    await sim.pass(60_000);
    expect(await statuses(flows)).toEqual(new Set(['completed']));
    expect(await view()).toMatchObject({ running: 0 });
  });

  test('keeps its pools through an update, unless that gives it slots', async () => {
    const { sim, agent, fill, view, running } = await shop();
    agent.update({ priority: 1 });
    await fill(20_000);
    expect(running).toEqual(full);
    agent.update({ slots: 1 });
    await sim.pass(30_000);
    expect(running.tasks + running.workflows + running.actors).toBe(1);
    expect(await view()).not.toHaveProperty('pools');
  });
});

test('slots that are given are shared by all kinds', async () => {
  const { fill, view, running } = await shop({ slots: 1 });
  await fill(20_000);
  expect(running).toEqual({ tasks: 1, workflows: 0, actors: 0 });
  expect(await view()).toMatchObject({ slots: 1, running: 1 });
});
