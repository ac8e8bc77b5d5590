/** A setting that an electable agent gives is stored, and holds for the fleet whoever leads. */
import { describe, expect, test } from 'vitest';
import { defaultSettings, defineTask, type GivenSettings } from '../../../src/index.ts';
import { silentLog as log } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/sdk.ts';

const DAY_MS = 86_400_000;
const echo = defineTask('echo');
const tasks = [echo.handle(({ payload }) => payload)];

async function site() {
  const sim = simulateFleet({ seed: 1 });
  const fleet = await sim.connectFleet({ log });
  const join = (id: string, settings?: GivenSettings, options = {}) =>
    sim.joinFleet({ id, log, tasks, settings, ...options });
  const stored = async () => {
    const { settings } = await fleet.settings();
    return Object.fromEntries(
      settings.flatMap(({ name, value, by }) => (by === null ? [] : [[name, [value, by]]])),
    );
  };
  const ended = async () => {
    const task = await fleet.submit(echo, 1);
    await task.result();
    return () =>
      fleet.task(task.id).then(
        () => true,
        () => false,
      );
  };
  return { sim, fleet, join, stored, ended };
}

test('a leader without settings keeps what another agent has asked for', async () => {
  const { sim, join, stored, ended } = await site();
  const worker = await join('worker', { endedTasksMs: 10 * DAY_MS });
  const isKept = await ended();
  await sim.pass(3 * DAY_MS);
  await worker.leave();
  await join('web');
  await sim.pass(DAY_MS);
  expect([await isKept(), await stored()]).toEqual([true, { endedTasksMs: [10 * DAY_MS, 'worker'] }]);
});

test('a leader drops nothing by the stored value before its own join has replaced it', async () => {
  const { sim, join, ended } = await site();
  const first = await join('first', { endedTasksMs: 60_000 });
  const isKept = await ended();
  await first.leave();
  await sim.pass(120_000);
  await join('second', { endedTasksMs: DAY_MS });
  await sim.pass(5_000);
  expect(await isKept()).toBe(true);
});

describe('the leader takes up a changed value without an election', () => {
  test('for retention, and after a reset although it gave the value itself', async () => {
    const { sim, fleet, join, stored, ended } = await site();
    await join('leader', { endedTasksMs: 10 * DAY_MS });
    const isOldKept = await ended();
    await sim.pass(2 * DAY_MS);
    const isNewKept = await ended();
    await fleet.resetSetting('endedTasksMs');
    await sim.pass(120_000);
    expect([await isOldKept(), await isNewKept(), await stored()]).toEqual([false, true, {}]);
    await join('other', { endedTasksMs: 60_000 });
    await sim.pass(120_000);
    expect([await isNewKept(), (await fleet.status()).term]).toEqual([false, 1]);
  });

  test('for timers that it has already set', async () => {
    const { sim, fleet, join } = await site();
    await join('leader');
    await (await join('gone')).leave();
    await join('other', { forgetMembersMs: 1_000 });
    await sim.pass(5_000);
    expect((await fleet.agents()).map(({ id }) => id)).toEqual(['leader', 'other']);
  });

  test('for placement, with the work that it already has', async () => {
    const { sim, fleet, join } = await site();
    await join('leader', undefined, { tasks: [] });
    const task = await fleet.submit(echo, 7);
    await join('other', { excludeAfterFailures: 0 });
    await sim.pass(1_000);
    expect((await fleet.task(task.id)).status).toBe('completed');
  });

  test('and so does an agent that gave none', async () => {
    const { sim, fleet, join } = await site();
    const large = defineTask('large');
    await join('leader');
    await join('worker', undefined, { electable: false, tasks: [large.handle(() => 'x'.repeat(100_000))] });
    await join('other', { payloadBytesMax: 10_000, entryBytesMax: 20_000, valueBytesMax: 1_000_000 });
    await sim.pass(100);
    expect(await (await fleet.submit(large, null)).result()).toHaveLength(100_000);
  });
});

test('a later join of a running process undoes neither a newer value nor a reset', async () => {
  const { sim, fleet, join, stored } = await site();
  await join('leader');
  const old = await join('old', { maxRetries: 1, quorum: 0.9 });
  await join('new', { maxRetries: 2 });
  await fleet.resetSetting('quorum');
  old.update({ slots: 3 });
  await sim.pass(3_000);
  expect(await stored()).toEqual({ maxRetries: [2, 'new'] });
});

test('only the choices of electable agents are stored, without those of the process', async () => {
  const { join, stored } = await site();
  await join('spread', { ...defaultSettings, maxRetries: 1 });
  await join('local', {
    cacheBytesMax: 1_000_000,
    leaveGraceMs: 5_000,
    appendTimeoutMs: 3_000,
    leadNearLedger: true,
  });
  await join('worker', { maxRetries: 9 }, { electable: false });
  await join('explicit', { deadAfterIntervals: defaultSettings.deadAfterIntervals, lastRetryWaits: false });
  expect(await stored()).toEqual({
    maxRetries: [1, 'spread'],
    deadAfterIntervals: [defaultSettings.deadAfterIntervals, 'explicit'],
    lastRetryWaits: [0, 'explicit'],
  });
});

test.each(['a leader', 'no leader'])(
  'a join that contradicts the stored values is refused, with %s',
  async (state) => {
    const { join, stored } = await site();
    const first = await join('first', { suspectAfterIntervals: 8, deadAfterIntervals: 10 });
    if (state === 'no leader') await first.leave();
    await expect(join('second', { deadAfterIntervals: 6, maxRetries: 1 })).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field: 'settings.deadAfterIntervals' }],
    });
    await join('third');
    expect(await stored()).toEqual({
      suspectAfterIntervals: [8, 'first'],
      deadAfterIntervals: [10, 'first'],
    });
  },
);

test('a reset is refused if the default contradicts another value, or the fleet does not store the setting', async () => {
  const { fleet, join } = await site();
  await join('first', { suspectAfterIntervals: 8, deadAfterIntervals: 10 });
  await expect(fleet.resetSetting('deadAfterIntervals')).rejects.toMatchObject({ code: 'CONFLICT' });
  for (const name of ['leaveGraceMs', 'constructor'])
    await expect(fleet.resetSetting(name)).rejects.toMatchObject({
      code: 'INVALID',
      fields: [{ field: 'setting' }],
    });
});
