/** The chargers in a simulated fleet. */
import { simulateFleet } from 'conclave/testing';
import { expect, test } from 'vitest';
import { charger, flash, repair, reports, SILENCE_MS } from './charger.ts';
import { rollout, rolloutHandler } from './rollout.ts';

async function start({ count = 8, brick = '' } = {}) {
  const { joinFleet, connectFleet, stream, pass, sleep } = simulateFleet({ seed: 1 });
  const hardware = new Map(
    Array.from({ length: count }, (_, i) => [
      `c${i + 1}`,
      { site: i % 2 === 0 ? 'north' : 'south', firmware: 1 },
    ]),
  );
  const [feed, repairs, flashed]: [string[], string[], string[]] = [[], [], []];
  await joinFleet({ id: 'ada' });
  const fleet = await connectFleet();
  fleet.onEvent('task.transitioned', ({ name, to }) => feed.push(`${String(name)} ${String(to)}`));
  const publish = (subject: string, data: object) => stream('CHARGERS').publish(subject, data);
  const beat = () => hardware.forEach((each, name) => publish(`chargers.${name}.heartbeat`, each));
  beat();
  await joinFleet({
    id: 'bob',
    tasks: [
      reports.handle(),
      charger.handle(),
      rolloutHandler(fleet),
      repair.handle(({ payload }) => void repairs.push(payload.name)),
      flash.handle(async ({ payload: { name, firmware } }) => {
        flashed.push(name);
        await sleep(100);
        if (name === brick) hardware.delete(name);
        else Object.assign(hardware.get(name) ?? {}, { firmware });
      }),
    ],
  });
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 5_000) {
      beat();
      await pass(5_000);
    }
  };
  await run(5_000);
  return { fleet, hardware, feed, repairs, flashed, publish, run };
}

test('a silent charger goes offline, a query finds it, and heartbeats stay out of the feed', async () => {
  const { fleet, hardware, feed, run } = await start();
  feed.length = 0;
  hardware.delete('c3');
  await run(2 * SILENCE_MS);
  const { tasks } = await fleet.tasks({ type: charger, state: 'link.offline', where: { site: 'north' } });
  expect(tasks.map(({ name }) => name)).toEqual(['c3']);
  expect(feed).toEqual(['c3 link.offline,work.idle,update.none']);
});

test('a fault starts one repair, and stays in the history', async () => {
  const { fleet, publish, repairs, run } = await start({ count: 1 });
  for (const type of ['fault', 'fault', 'cleared']) publish(`chargers.c1.${type}`, { code: 'E42' });
  await run(20_000);
  expect(repairs).toEqual(['c1']);
  const { entries } = await fleet.named(charger, 'c1').history({ transitions: true, order: 'oldest' });
  expect(entries.map(({ type }) => type)).toEqual(['xstate.init', 'heartbeat', 'fault', 'cleared']);
});

test('a rollout reaches each charger once', async () => {
  const { fleet, flashed, run } = await start();
  const task = await fleet.submit(rollout, { firmware: 2 });
  await run(40_000);
  expect(await task.result()).toEqual({ sent: 8, stuck: 0 });
  expect(flashed).toHaveLength(8);
  expect((await fleet.countTasks({ type: charger }, { by: 'firmware' })).groups).toEqual([
    { value: 2, count: 8 },
  ]);
});

test('a rollout stops after the wave in which a charger does not come back', async () => {
  const { fleet, flashed, run } = await start({ brick: 'c2' });
  const task = await fleet.submit(rollout, { firmware: 2 });
  await run(40_000);
  expect(await task.result()).toEqual({ sent: 5, stuck: 1 });
  expect(flashed).toHaveLength(5);
});
