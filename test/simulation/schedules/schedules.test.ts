/** Schedules through the SDK, on simulated fleets. */
import { describe, expect, test } from 'vitest';
import { violations } from '../../../src/domain/checks/invariants.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import type { ScheduleSpec } from '../../../src/index.ts';
import { schedulesPage } from '../../../src/runtime/reads/views/schedule-views.ts';
import { DAY, HOUR, MINUTE, minutely, replayed, series, start, task } from '../support/schedule-fleet.ts';

describe('setting a schedule', () => {
  test('lists five ticks, and each becomes one task with its time and options', async () => {
    const { fleet, pass, times, ticks } = await start();
    const { next, now } = await fleet.schedule('s', {
      everyMs: 5_000,
      task: { ...task, payload: { n: '1' }, priority: 9 },
    });
    expect(next).toEqual(series(now + 5_000, 5_000, 5));
    await pass(26_000);
    expect(times()).toEqual(next);
    const { tasks } = await fleet.tasks({ schedule: 's' });
    expect(tasks).toMatchObject(
      ticks.map((tick) => ({ tick, payload: { n: '1' }, priority: 9, status: 'completed' })),
    );
    expect(await fleet.schedule('s', null)).toBeNull();
    await pass(20_000);
    expect([times(), await fleet.schedules()]).toEqual([next, []]);
  });

  test('ten writers that set it ten times append nothing and move no tick', async () => {
    const { fleet, connectFleet, pass, ledger, settled } = await start();
    const { next } = await fleet.schedule('s', { everyMs: HOUR, task: { ...task, payload: { a: 1, b: 2 } } });
    const writers = await Promise.all(series(0, 1, 10).map(() => connectFleet()));
    const last = ledger.last;
    for (let i = 0; i < 10; i++) {
      await pass(1_000);
      const same = { task: { payload: { b: 2, a: 1 }, priority: 5, ...task }, overlap: false, everyMs: HOUR };
      const replies = await settled(Promise.all(writers.map((writer) => writer.schedule('s', same))));
      expect(replies.map((each) => each.next)).toEqual(writers.map(() => next));
    }
    expect(ledger.last).toBe(last);
    expect((await fleet.schedule('s', { everyMs: HOUR, task })).next, 'a new task keeps the ticks').toEqual(
      next,
    );
    await fleet.schedule('s', { everyMs: HOUR, task: { ...task, delayMs: 5 } });
    expect((await fleet.schedules({ name: 's' }))[0]?.task).toMatchObject({ delayMs: 5 });
    expect((await fleet.schedule('s', { everyMs: DAY, task })).next).not.toEqual(next);
  });

  test('bad input names its field, and stores nothing', async () => {
    const { fleet, events } = await start();
    const cases: [object, string][] = [
      [{ ...minutely, timezone: 'Europe/Berlim' }, 'timezone'],
      [{ task, cron: '0 0 30 2 *' }, 'cron'],
      [{ task, cron: '61 * * * *' }, 'cron'],
      [{ task, cron: '* * * * * * *' }, 'cron'],
      [{ task, cron: '   ' }, 'cron'],
      [{ task, cron: '@reboot' }, 'cron'],
      [{ task, cron: '61 * * * * *' }, 'cron'],
      [{ task, cron: 'CRON_TZ=Asia/Tokyo @daily', timezone: 'UTC' }, 'timezone'],
      [{ task, cron: 'CRON_TZ=IST @daily' }, 'timezone'],
      [{ task }, 'cron'],
      [{ task, everyMs: 999 }, 'everyMs'],
      [{ ...minutely, everyMs: 1_000 }, 'everyMs'],
      [{ task, everyMs: 1_000, timezone: 'UTC' }, 'timezone'],
      [{ ...minutely, timeZone: 'UTC' }, 'timeZone'],
      [{ cron: '* * * * *' }, 'task'],
      [{ ...minutely, task: { ...task, priority: 11 } }, 'task.priority'],
      [{ ...minutely, task: { ...task, idempotencyKey: 'k' } }, 'task.idempotencyKey'],
    ];
    for (const [spec, field] of cases)
      await expect(fleet.schedule('s', spec as ScheduleSpec), field).rejects.toMatchObject({
        code: 'INVALID',
        fields: [{ field }],
      });
    await expect(fleet.runSchedule('s')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(fleet.pause('schedule:s')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect([...events('schedule.set'), ...events('clock.read'), ...events('work.paused')]).toEqual([]);
  });

  test('a fleet has at most 1,000 schedules', async () => {
    const { fleet, settled } = await start();
    await settled(
      Promise.all(series(0, 1, 1_000).map((i) => fleet.schedule(`s${i}`, { everyMs: DAY, task }))),
    );
    await expect(fleet.schedule('more', minutely)).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    await fleet.schedule('s0', minutely);
    expect(new Set((await fleet.schedules()).map(({ name }) => name)).size).toBe(1_000);
  });
});

test('each tick has one task when the leader is killed at each tick', async () => {
  const { fleet, pass, hostOf, join, world } = await start(['ada', 'bob', 'cyd']);
  const setAt = world.now;
  const [first = 0] = (await fleet.schedule('s', { everyMs: 6_000, overlap: true, task })).next;
  for (let i = 1; i <= 12; i++) {
    const leader = (await fleet.status()).leader!;
    // From before the tick is decided, over its append, to after its task has run.
    await pass(setAt + i * 6_000 + (i - 3) - world.now);
    hostOf(leader).crash();
    await join(leader);
  }
  await pass(5_000);
  const { tasks } = await fleet.tasks({ schedule: 's' });
  expect(tasks.map(({ tick, status }) => [tick?.at, status])).toEqual(
    series(first, 6_000, 12).map((at) => [at, 'completed']),
  );
});

describe('while the last task is open', () => {
  test('ticks are skipped and counted in one event', async () => {
    const { fleet, pass, times, work, events, view } = await start();
    const [first = 0] = (await fleet.schedule('s', { everyMs: 1_000, task })).next;
    work.ms = 10_500;
    await pass(4_500);
    work.ms = 0;
    expect(await view()).toMatchObject({
      skipped: 3,
      runs: [{ status: 'running' }],
      next: series(first + 4_000, 1_000, 5),
    });
    await pass(8_000);
    expect(times()).toEqual([first, first + 11_000]);
    expect(events('schedule.skipped')).toMatchObject([
      { cause: 'overlap', count: 10, firstAt: first + 1_000, lastAt: first + 10_000 },
    ]);
  });

  test('ticks are submitted if overlap is allowed', async () => {
    const { fleet, pass, times, work } = await start();
    work.ms = 10_500;
    const { next } = await fleet.schedule('s', { everyMs: 1_000, overlap: true, task });
    await pass(5_500);
    expect(times()).toEqual(next);
  });

  test('a failed task that is retried is open again', async () => {
    const { fleet, pass, work, view } = await start();
    work.fails = true;
    await fleet.schedule('s', { everyMs: 5_000, task: { ...task, maxRetries: 0 } });
    await pass(6_000);
    Object.assign(work, { fails: false, ms: 10_000 });
    await fleet.retry((await view()).runs[0]!.taskId);
    await pass(12_000);
    expect(await view()).toMatchObject({ ticks: 1, skipped: 2, runs: [{ status: 'completed' }] });
  });
});

describe('after an outage', () => {
  async function outage(spec: ScheduleSpec, ms: number, skewMs = 0) {
    const started = await start();
    const [first = 0] = (await started.fleet.schedule('s', spec)).next;
    await started.fleet.close();
    await started.agentOf('ada').leave();
    await started.pass(ms);
    started.hostOf('ada').skewWall(skewMs);
    const { fleet } = await started.join('ada');
    await started.pass(500);
    return { ...started, first, shown: (await fleet.schedules())[0]! };
  }

  test('of two weeks, only the latest tick of a 5 s interval runs, and the schedule goes on', async () => {
    const { first, times, shown, events, pass } = await outage({ everyMs: 5_000, task }, 14 * DAY + 1_000);
    const missed = (14 * DAY) / 5_000 - 1;
    expect(shown).toMatchObject({ ticks: 1, skipped: missed });
    expect(events('schedule.skipped')).toMatchObject([{ cause: 'missed', count: missed }]);
    await pass(10_000);
    expect(times()).toEqual(series(first + missed * 5_000, 5_000, 3));
  });

  test('a tick that is later than lateMs is skipped', async () => {
    const { shown } = await outage({ everyMs: HOUR, lateMs: MINUTE, task }, 3 * HOUR + 2 * MINUTE);
    expect(shown).toMatchObject({ ticks: 0, skips: [{ cause: 'late', count: 3 }] });
  });

  test.each([400 * DAY, -400 * DAY])(
    'a leader whose clock is off by %d ms does not move cron',
    async (skewMs) => {
      const { first, times, shown } = await outage({ cron: '0 * * * *', task }, 3 * HOUR + MINUTE, skewMs);
      expect(times()).toEqual([first + 2 * HOUR]);
      expect(shown).toMatchObject({ skipped: 2, next: series(first + 3 * HOUR, HOUR, 5) });
    },
  );
});

describe("when the server's clock goes back", () => {
  test('slightly, no tick runs twice', async () => {
    const { fleet, pass, times, ledger } = await start();
    const { next } = await fleet.schedule('s', minutely);
    await pass(2 * MINUTE + 10_000);
    ledger.skewClock(-2 * MINUTE);
    await pass(3 * MINUTE);
    expect(times()).toEqual(next.slice(0, 3));
    expect(await fleet.status()).toMatchObject({ health: 'healthy' });
  });

  test('by more than a day, cron continues from the new time, and the status says so', async () => {
    const { fleet, pass, ticks, ledger } = await start();
    const [first = 0] = (await fleet.schedule('s', minutely)).next;
    const { next } = await fleet.schedule('interval', { everyMs: MINUTE, task });
    await pass(MINUTE + 10_000);
    ledger.skewClock(-2 * DAY);
    await pass(2 * MINUTE);
    const of = (name: string): number[] =>
      ticks.filter(({ schedule }) => schedule === name).map(({ at }) => at);
    expect(of('s')).toEqual([first, ...series(first - 2 * DAY + MINUTE, MINUTE, 2)]);
    expect(of('interval')).toEqual(next.slice(0, 3));
    expect((await fleet.status()).reasons).toEqual([expect.stringContaining('clock went back')]);
  });
});

test('a paused schedule neither ticks nor catches up, and a manual run moves no tick', async () => {
  const { fleet, pass, ticks, view } = await start();
  const spec = { everyMs: 10_000, task };
  const [first = 0] = (await fleet.schedule('s', spec)).next;
  await fleet.pause('schedule:s', { reason: 'maintenance' });
  expect(await fleet.schedule('s', spec)).toMatchObject({ paused: { reason: 'maintenance' }, next: [] });
  await pass(35_000);
  await (await fleet.runSchedule('s')).result();
  await fleet.resume('schedule:s');
  await (await fleet.runSchedule('s')).result();
  await pass(6_000);
  expect(ticks).toMatchObject([
    { isManual: true },
    { isManual: true },
    { isManual: false, at: first + 30_000 },
  ]);
  expect(await view()).toMatchObject({ ticks: 1, skipped: 0, paused: null });
});

test('a full fleet delays the tick, and the status says so', async () => {
  const { fleet, pass, times } = await start(['ada'], { tasksMax: 20, endedTasksMax: 5, failedTasksMax: 5 });
  const waiting = await fleet.submitMany(series(0, 1, 20).map(() => ({ ...task, delayMs: DAY })));
  const { next } = await fleet.schedule('s', { everyMs: 50_000, task });
  await pass(120_000);
  expect((await fleet.status()).reasons).toContainEqual(
    expect.stringContaining('cannot submit their task: `s`'),
  );
  await fleet.cancelMany({ ids: waiting.map(({ id }) => id) });
  await pass(10_000);
  expect(times()).toEqual([next[1]]);
});

test('the checks find a tick with two tasks, and a task without its tick', async () => {
  const { fleet, pass, entries } = await start();
  const [first = 0, second] = (await fleet.schedule('s', { everyMs: 1_000, task })).next;
  await pass(2_500);
  const altered = (change: (text: string) => string): Entry[] =>
    entries().map((entry) => ({
      ...entry,
      events: JSON.parse(change(JSON.stringify(entry.events))) as Entry['events'],
    }));
  const doubled = replayed(
    altered((text) => text.replaceAll(new RegExp(`"(at|tickAt)":${second}`, 'g'), `"$1":${first}`)),
  );
  expect(doubled.problems).toEqual([expect.stringContaining('is repeated or out of order')]);
  expect(violations(doubled.state)).toContain(`tick ${first} of schedule s has two tasks`);
  const untold = entries().map((entry) => ({
    ...entry,
    events: entry.events.filter(({ type }) => type !== 'schedule.ticked'),
  }));
  expect(replayed(untold).problems[0]).toContain('has no tick in its entry');
});

test('a page computes a bounded number of ticks, and the next page has the rest', async () => {
  const { fleet, entries } = await start();
  for (let i = 0; i < 25; i += 1) await fleet.schedule(`s${i}`, { everyMs: DAY, task });
  const { state } = replayed(entries());
  const page = schedulesPage(state, state.at, { limit: 500, ticks: 100 }, (all) => all);
  expect(page.schedules).toHaveLength(10);
  expect((await fleet.schedules({ ticks: 100 })).map(({ next }) => next.length)).toEqual(series(100, 0, 25));
});
