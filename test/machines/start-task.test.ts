/** The action `startTask`, in a simulated fleet. */
import { expect, test } from 'vitest';
import { createActor, setup } from 'xstate';
import { defineTask, DoNotRetry } from '../../src/index.ts';
import { defineMachine, startTask } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const repair = defineTask('repair');
const starting = { type: 'startTask', params: ({ event }) => repair.task(event.payload, event.options) };
const chart = setup({ actions: { startTask } }).createMachine({
  context: ({ self }) => ({ self }),
  initial: 'working',
  states: {
    working: {
      on: {
        fault: { actions: starting },
        scrap: { target: 'scrapped', actions: starting },
        crash: {
          actions: [
            starting,
            () => {
              throw new DoNotRetry('broken');
            },
          ],
        },
        ask: {
          actions: { type: 'startTask', params: ({ context }) => ({ type: 'repair', payload: context }) },
        },
        wrong: { actions: { type: 'startTask', params: () => repair } },
      },
    },
    scrapped: { type: 'final' },
  },
});
const charger = defineMachine('charger', chart);

async function start({ crashes = 0, settings = {} } = {}) {
  const simulation = simulateFleet({ seed: 1, crashes });
  const [seen, client] = [[], {}];
  const handler = repair.handle(async (task) => {
    seen.push(task);
    if (task.payload === 'fail') throw new DoNotRetry('no parts');
    await simulation.sleep(10_000);
    return 'repaired';
  });
  for (const id of ['ada', 'bob'])
    await simulation.joinFleet({ id, settings, tasks: [charger.handle(), handler] });
  const fleet = await simulation.connectFleet({ carried: () => client.carried });
  const { id } = await fleet.submit(charger, null, { name: 'c1' });
  const repairs = async () => (await fleet.tasks({ type: 'repair' })).tasks;
  return { ...simulation, fleet, id, instance: fleet.named(charger, 'c1'), repairs, seen, client };
}

test.for([10, 11])(
  'the task outlives an instance that ends or is cancelled, in format %i',
  async (formatMax) => {
    const { instance, fleet, repairs, pass } = await start({ settings: { formatMax } });
    await instance.send({ type: 'scrap', payload: 1 });
    await instance.result();
    const { id } = await instance.request({ type: 'fault', payload: 2 }, { orStart: null });
    await fleet.cancel(id);
    await pass(60_000);
    expect(await repairs()).toMatchObject([{ status: 'completed' }, { status: 'completed' }]);
    expect((await instance.history()).total).toBe(2);
  },
);

test('starts each task once, whatever crashes, and wakes the instance for none', async () => {
  const { instance, repairs, pass } = await start({ crashes: 0.1 });
  for (let i = 0; i < 10; i += 1) await instance.send({ type: 'fault', payload: i });
  await pass(120_000);
  const payloads = (await repairs()).map(({ payload }) => payload);
  expect(payloads.toSorted((a, b) => a - b)).toEqual(Array.from({ length: 10 }, (_, i) => i));
  expect((await instance.request({ type: 'other' })).value).toBe('working');
  expect((await instance.send({ type: 'other' })).number).toBe(12);
});

test.for(['crash', 'wrong'])('starts nothing if the transition is not stored: %s', async (type) => {
  const { instance, repairs } = await start();
  await instance.send({ type, payload: 1 });
  expect(await instance.outcome()).toMatchObject({ status: 'failed' });
  expect(await repairs()).toEqual([]);
});

test('an open namesake starts nothing, and a conflict fails only the new task', async () => {
  const { instance, repairs, pass, fleet } = await start();
  const fault = (payload, options) => instance.send({ type: 'fault', payload, options });
  await fault('fail', { name: 'failed' });
  await pass(1_000);
  await fleet.pause('type:charger');
  await fault(1, { name: 'open' });
  await fault(2, { name: 'open' });
  await fault(3, { name: 'failed' });
  await fault(4, { idempotencyKey: 'k' });
  await fault(5, { idempotencyKey: 'k' });
  await fleet.resume('type:charger');
  await pass(60_000);
  const outcomes = (await repairs()).map(({ payload, status, error }) => [payload, error?.code ?? status]);
  expect(Object.fromEntries(outcomes)).toEqual({
    fail: 'failed',
    1: 'completed',
    3: 'CONFLICT',
    4: 'completed',
    5: 'CONFLICT',
  });
  expect((await instance.request({ type: 'other' })).value).toBe('working');
});

test('the task gets exact values, the address of the instance, and what its event carries', async () => {
  const { instance, seen, pass, id, client } = await start();
  client.carried = { tenant: 'acme' };
  await instance.send({ type: 'fault', payload: new Date(5) });
  await pass(60_000);
  await instance.send({ type: 'ask' });
  await pass(60_000);
  expect(seen).toMatchObject([
    { payload: new Date(5), carried: { tenant: 'acme' } },
    { payload: { self: { conclave$$to: { id } } } },
  ]);
});

test('does nothing in a live actor', () => {
  const live = createActor(chart).start();
  live.send({ type: 'scrap', payload: 1 });
  expect(live.getSnapshot().status).toBe('done');
});
