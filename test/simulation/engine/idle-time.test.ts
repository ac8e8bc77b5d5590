/** `simulateFleet` over long times: skipping changes no result, waits have no limit, and deadlocks are named. */
import { expect, test } from 'vitest';
import type { Handler } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { DAY, HOUR, MINUTE, stage } from '../support/workflow-stage.ts';

const daily: Handler = async (_, { step, sleep }) => {
  let sum = 0;
  for (let day = 1; day <= 7; day += 1) {
    sum += await step(`work-${day}`, () => day);
    await sleep(`night-${day}`, DAY);
  }
  return sum;
};

test('an idle week takes few simulation steps, with no suspicion or election', async () => {
  const { outcome, world, joinFleet, report } = await stage({ daily });
  await joinFleet({ id: 'standby' });
  expect((await outcome('daily')).result).toBe(28);
  expect(world.now).toBeGreaterThan(7 * DAY);
  expect(world.steps).toBeLessThan(5_000);
  expect(report()).toMatchObject({ ok: true, terms: [{ term: 1 }] });
});

test('skipping idle time does not change when timers, limits, schedules and deaths occur', async () => {
  const story = async (skipsIdleTime: boolean) => {
    const seen: string[] = [];
    const note: Handler = ({ payload }) =>
      seen.push(`${String(payload)} ${Math.round(simulation.world.now / 10_000)}`);
    const simulation = await stage(
      {
        daily,
        note,
        stuck: (task, context) => (task.attempt === 1 ? new Promise(() => undefined) : note(task, context)),
      },
      { skipsIdleTime },
    );
    const { fleet, pass, hostOf, worker } = simulation;
    await fleet.submit({ type: 'daily' });
    await fleet.limit('slow:*', { starts: 1, perMs: 2 * MINUTE });
    await fleet.submitMany([1, 2].map(() => ({ type: 'note', payload: 'limited', group: 'slow:a' })));
    await fleet.submit({ type: 'note', payload: 'delayed', delayMs: 3 * MINUTE });
    await fleet.submit({ type: 'stuck', payload: 'moved' });
    await fleet.schedule('tick', { cron: '*/4 * * * *', task: { type: 'note', payload: 'tick' } });
    await pass(4 * MINUTE + 5_000);
    hostOf('ada').crash();
    await worker('bob');
    await pass(2 * MINUTE);
    return { seen, steps: simulation.world.steps };
  };
  const [skipped, whole] = [await story(true), await story(false)];
  expect(skipped.seen).toEqual(whole.seen);
  expect(whole.seen.length).toBeGreaterThan(4);
  expect(skipped.steps).toBeLessThan(whole.steps / 3);
});

test('time passes while no agent runs', async () => {
  const { joinFleet, connectFleet, pass, hostOf } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: { daily } });
  const task = await (await connectFleet()).submit({ type: 'daily' });
  await pass(HOUR);
  hostOf('ada').crash();
  await pass(14 * DAY);
  await joinFleet({ id: 'ada', tasks: { daily } });
  expect(await task.result()).toBe(28);
});

test('a deadlock names the seed and what the tasks wait for', async () => {
  const { outcome } = await stage(
    { work: (_, { receive }) => receive('reply', { type: 'yes' }) },
    { seed: 'stuck' },
  );
  await expect(outcome('work')).rejects.toThrow(
    /deadlock.*seed stuck.*work \w+ is suspended \(waits at reply for a message of type yes\)/,
  );
});

test.each([1, 2, 3])('crashes from seed %i change no result', async (seed) => {
  const crashed: string[] = [];
  const trace = (line: string) => line.endsWith(' crash') && crashed.push(line);
  const { outcome, report } = await stage({ daily }, { seed, crashes: 0.5, trace });
  expect((await outcome('daily')).result).toBe(28);
  expect(crashed.length).toBeGreaterThan(2);
  expect(report().problems).toEqual([]);
});

test('faults over several days come in bursts', async () => {
  const { fleet, trouble, report, world } = await stage({ daily }, { settings: { endedTasksMs: 30 * DAY } });
  const task = await fleet.submit({ type: 'daily' });
  expect(await trouble({ forMs: 5 * DAY })).toHaveProperty('kill');
  expect(world.now).toBeGreaterThan(5 * DAY);
  expect(await task.result()).toBe(28);
  expect(report().problems).toEqual([]);
});

test('a week of a nightly job takes few simulation steps', async () => {
  let runs = 0;
  const { fleet, world, pass } = await stage({ nightly: () => (runs += 1) });
  await fleet.schedule('nightly', { cron: '30 2 * * *', task: { type: 'nightly' } });
  await pass(7 * DAY);
  expect(runs).toBe(7);
  expect(world.steps).toBeLessThan(5_000);
});

test.each(['result', 'pass'] as const)('a real timer fires while %s runs a schedule', async (call) => {
  let ticks = 0;
  const { fleet, pass } = await stage({ tick: () => (ticks += 1) });
  await fleet.schedule('often', { cron: '* * * * *', task: { type: 'tick' } });
  const task = await fleet.submit({ type: 'nobody', delayMs: 3 * HOUR });
  const stop = new AbortController();
  let ticksAtTimer = Infinity;
  setTimeout(() => {
    ticksAtTimer = ticks;
    stop.abort();
  }, 1);
  await (call === 'pass' ? pass(3 * HOUR) : task.result({ signal: stop.signal }).catch(() => undefined));
  expect(ticksAtTimer).toBeLessThan(170);
});
