/** The settings that limit requests or keep data take effect. */
import { describe, expect, test } from 'vitest';
import { settingsFrom } from '../../../src/domain/settings/settings.ts';
import { defaultSettings, type Entry, type GivenSettings } from '../../../src/index.ts';
import { simulateFleet, type SimulatedWorld } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';

const DAY_MS = 86_400_000;
const echo = { type: 'echo' };
const small = { payloadBytesMax: 10_000, entryBytesMax: 20_000 };

async function fleetWith(settings: GivenSettings) {
  const simulation = simulateFleet({ seed: 1 });
  const tasks = {
    echo: () => null,
    fail: () => {
      throw new Error('no');
    },
  };
  await simulation.joinFleet({ id: 'ada', settings, tasks, slots: 100, vote: () => 'approve' });
  return { ...simulation, fleet: await simulation.connectFleet({ settings }) };
}

function entriesOf(world: SimulatedWorld): Entry[] {
  return world.ledger('default').entries.flatMap(({ data }) => decodeEntry(data) ?? []);
}

describe('limits', () => {
  test('submitTasksMax applies below and above its default', async () => {
    const { fleet } = await fleetWith({ submitTasksMax: 2 });
    await expect(fleet.submitMany([echo, echo, echo])).rejects.toMatchObject({ code: 'TOO_LARGE' });
    // Single submits travel together, and are not refused for that.
    expect(await Promise.all([echo, echo, echo].map((task) => fleet.submit(task)))).toHaveLength(3);
    const wide = await fleetWith({ submitTasksMax: 1_200 });
    // The client need not know the fleet's setting.
    expect(
      await (await wide.connectFleet()).submitMany(Array.from({ length: 1_200 }, () => ({ type: 'other' }))),
    ).toHaveLength(1_200);
  });

  test('a very long submitMany names that limit', async () => {
    const { fleet } = await fleetWith({});
    await expect(fleet.submitMany(Array.from({ length: 200_000 }, () => echo))).rejects.toMatchObject({
      code: 'TOO_LARGE',
      message: expect.stringContaining('at most 1000 tasks'),
    });
  });

  test('votersMax applies', async () => {
    const { fleet, joinFleet } = await fleetWith({ votersMax: 2 });
    await joinFleet({ id: 'bob', electable: false, vote: () => 'approve' });
    await fleet.openProposal({ type: 'change' });
    await joinFleet({ id: 'eve', electable: false, vote: () => 'approve' });
    await expect(fleet.openProposal({ type: 'change' })).rejects.toMatchObject({
      code: 'TOO_LARGE',
    });
  });

  test('clientRequestsPerSecondMax applies', async () => {
    const { fleet, world } = await fleetWith({ clientRequestsPerSecondMax: 5 });
    const start = world.now;
    for (let i = 0; i < 20; i += 1) await fleet.status();
    expect(world.now - start).toBeGreaterThan(2_000);
  });

  test('agentRequestsPerSecondMax applies', async () => {
    const { fleet, world } = await fleetWith({ agentRequestsPerSecondMax: 5 });
    const start = world.now;
    for (let i = 0; i < 20; i += 1) await fleet.propose({ type: 'change' });
    expect(world.now - start).toBeGreaterThan(2_000);
  });

  test('entryEventsMax applies', async () => {
    const { fleet, world } = await fleetWith({ entryEventsMax: 4 });
    await Promise.all(
      Array.from({ length: 20 }, () => fleet.openProposal({ type: 'change', people: ['a', 'b'] })),
    );
    const entries = entriesOf(world);
    expect(Math.max(...entries.map(({ events }) => events.length))).toBe(4);
  });

  test('ledgerFullShare applies', async () => {
    const { connectFleet, world, pass } = await fleetWith({ ledgerFullShare: 0.01 });
    world.ledger('default').limitBytes(1_000_000);
    await pass(6_000);
    // It gives up before a snapshot has freed space.
    const fleet = await connectFleet({ timeoutMs: 100 });
    await fleet.submit({ type: 'other', payload: 'x'.repeat(20_000) });
    await expect(fleet.submit(echo)).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
  });

  test('retryBackoffMsMax applies', async () => {
    const { fleet, world } = await fleetWith({ retryBackoffMs: 100, retryBackoffMsMax: 100 });
    const start = world.now;
    await (await fleet.submit({ type: 'fail', maxRetries: 10 })).outcome();
    expect(world.now - start).toBeLessThan(2_000);
  });

  test('suspectAfterIntervals applies', async () => {
    const settings = { suspectAfterIntervals: 6, deadAfterIntervals: 9, unreachableMs: 60_000 };
    const { fleet, joinFleet, hostOf, pass } = await fleetWith(settings);
    await joinFleet({ id: 'bob', electable: false });
    await pass(2_000);
    hostOf('bob').pause();
    await pass(4_500);
    expect((await fleet.agent('bob')).state).toBe('alive');
    await pass(2_500);
    expect((await fleet.agent('bob')).state).toBe('suspect');
  });
});

describe('retention', () => {
  test.each([
    [{ decidedProposalsMax: 2 }, 3],
    [{ ...small, decidedProposalsBytesMax: 20_000 }, 4],
    [{ decidedProposalsMs: 1_000 }, 0],
  ])('%j keeps at most %i decided proposals', async (settings, most) => {
    const { fleet, pass } = await fleetWith(settings);
    for (let i = 0; i < 10; i += 1) await fleet.propose({ type: 'change', data: 'x'.repeat(5_000) });
    await pass(3_000);
    expect((await fleet.proposals()).total).toBeLessThanOrEqual(most);
  });

  test('decidedProposalsMs keeps proposals for longer than tasks', async () => {
    const { fleet, pass } = await fleetWith({ endedTasksMs: 1_000, decidedProposalsMs: DAY_MS });
    await fleet.propose({ type: 'change' });
    await (await fleet.submit(echo)).result();
    await pass(3_000);
    expect([(await fleet.tasks()).total, (await fleet.proposals()).total]).toEqual([0, 1]);
  });

  test('endedTasksBytesMax applies', async () => {
    const { fleet, pass } = await fleetWith({ ...small, endedTasksBytesMax: 40_000 });
    for (let i = 0; i < 20; i += 1)
      await (await fleet.submit({ ...echo, payload: 'x'.repeat(5_000) })).result();
    // For their first minute, results may use free capacity beyond the limit.
    await pass(65_000);
    expect((await fleet.tasks()).total).toBeLessThanOrEqual(8);
  });

  test('requestWindowMs and refuseRemovedMs apply', async () => {
    const { fleet, joinFleet, world } = await fleetWith({ requestWindowMs: 7_000, refuseRemovedMs: 9_000 });
    await joinFleet({ id: 'bob', electable: false });
    await fleet.submit(echo);
    await fleet.remove('bob');
    const entries = entriesOf(world);
    const lifetimes = entries.flatMap(({ at, events }) =>
      events.flatMap((event) => {
        if (event.type === 'member.removed') return event.refusedUntil - at;
        return event.type === 'request.accepted' ? event.request.expiresAt - at : [];
      }),
    );
    expect(new Set(lifetimes.map(Math.round))).toEqual(new Set([7_000, 9_000]));
  });

  test('snapshotBytes applies', async () => {
    const { fleet, world, pass } = await fleetWith({ snapshotBytes: 10_000 });
    await fleet.submit({ ...echo, payload: 'x'.repeat(50_000) });
    await pass(20_000);
    expect(world.ledger('default').snapshots.complete.length).toBeGreaterThan(0);
  });
});

describe('combinations', () => {
  test('accepts tight limits that fit each other', () => {
    const tight = {
      keptBytesMax: 2_000_000,
      endedTasksBytesMax: 1_100_000,
      decidedProposalsBytesMax: 450_000,
    };
    expect(settingsFrom(tight)).toMatchObject(tight);
    const quick = { suspectAfterIntervals: 2, deadAfterIntervals: 3 };
    expect(settingsFrom(quick)).toMatchObject(quick);
  });

  test('a spread of defaultSettings changes no derived setting', () => {
    const changed = { keptBytesMax: 12_000_000, endedTasksMs: 7 * DAY_MS, retryBackoffMs: 100_000 };
    expect(settingsFrom({ ...defaultSettings, ...changed })).toEqual(settingsFrom(changed));
    expect(settingsFrom(changed)).toMatchObject({
      endedTasksBytesMax: 4_000_000,
      decidedProposalsBytesMax: 1_000_000,
      decidedProposalsMs: 7 * DAY_MS,
      retryBackoffMsMax: 100_000,
    });
  });

  test.each([
    ['suspectAfterIntervals', 1],
    ['retryBackoffMsMax', 100],
    ['endedTasksBytesMax', 1_000],
    ['decidedProposalsBytesMax', 1_000],
    ['ledgerFullShare', 1.5],
  ])('%s of %j is refused by name', (name, value) => {
    expect(() => settingsFrom({ [name]: value })).toThrow(`settings.${name} must`);
  });
});
