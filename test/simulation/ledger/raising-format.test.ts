/** Negotiation of the ledger format, in the simulation. */
import { expect, test } from 'vitest';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import { rendered } from '../../../src/cli/output/styled.ts';
import { statusText } from '../../../src/cli/commands/status.ts';
import { requireFormat } from '../../../src/domain/formats/format.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { SimulatedFleet } from '../../../src/simulation/fleet.ts';
import { simulateFleet, SimulatedWorld } from '../../../src/simulation/index.ts';
import { foreignAgent } from '../support/foreign-agent.ts';

/** A fleet at the lowest format that `a` leads with default settings. */
async function fleetAtFloor() {
  const simulation = simulateFleet({ seed: 1 });
  const first = await simulation.joinFleet({ id: 'first', settings: { formatMax: FORMAT_FLOOR } });
  const { fleet } = await simulation.joinFleet({ id: 'a' });
  const format = async () => (await fleet.status()).format.current;
  return { simulation, first, fleet, format };
}

test.each([
  [{}, FORMAT_LATEST],
  [{ formatMax: FORMAT_FLOOR }, FORMAT_FLOOR],
  [{ formatMax: FORMAT_LATEST }, FORMAT_LATEST],
  [{ formatMax: 99 }, FORMAT_LATEST],
])('a new fleet with settings %j starts at format %i', async (settings, current) => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'a', settings });
  expect((await fleet.status()).format.current).toBe(current);
});

test.each([1, FORMAT_FLOOR - 1, FORMAT_FLOOR + 0.5])('formatMax %d is refused', async (formatMax) => {
  const joining = simulateFleet({ seed: 1 }).joinFleet({ id: 'a', settings: { formatMax } });
  await expect(joining).rejects.toMatchObject({ code: 'INVALID', fields: [{ field: 'settings.formatMax' }] });
});

test('formatMax holds the fleet back, and the format is raised a minute after that agent has left', async () => {
  const { simulation, first, fleet, format } = await fleetAtFloor();
  await simulation.pass(120_000);
  const status = await fleet.status();
  expect(status).toMatchObject({
    health: 'healthy',
    format: { current: FORMAT_FLOOR, behind: [{ id: 'first', format: FORMAT_FLOOR }] },
  });
  expect(rendered(statusText(status), false)).toContain(`format ${FORMAT_LATEST} waits for first`);
  await first.leave();
  await simulation.pass(55_000);
  expect(await format()).toBe(FORMAT_FLOOR);
  await simulation.pass(10_000);
  expect(await format()).toBe(FORMAT_LATEST);
  expect(simulation.report().problems).toEqual([]);
});

test('an old electable agent restarts the delay before a raise; dead and non-electable agents do not', async () => {
  const { simulation, first, format } = await fleetAtFloor();
  foreignAgent(simulation.world, 'worker', {});
  await first.leave();
  await simulation.pass(50_000);
  const old = foreignAgent(simulation.world, 'old', { electable: true });
  await simulation.pass(120_000);
  old.isSilent = true;
  await simulation.pass(30_000 + 50_000);
  expect(await format()).toBe(FORMAT_FLOOR);
  await simulation.pass(20_000);
  expect(await format()).toBe(FORMAT_LATEST);
});

test('an agent below the format is never made a standby, and the status names it', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'a' });
  await simulation.joinFleet({ id: 'behind', priority: 9, settings: { formatMax: FORMAT_FLOOR } });
  await simulation.joinFleet({ id: 'b' });
  await simulation.pass(10_000);
  const standbys = (await fleet.agents()).filter(({ isStandby, isLeader }) => isStandby && !isLeader);
  expect(standbys.map(({ id }) => id)).toEqual(['b']);
  expect(await fleet.status()).toMatchObject({
    health: 'degraded',
    reasons: [expect.stringMatching(/^behind cannot be a standby/)],
  });
});

test('a request that needs the next format raises it at once, or is refused with the reason', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const held = new SimulatedFleet(world, { settings: { formatMax: FORMAT_FLOOR } });
  const upgraded = new SimulatedFleet(world);
  const ask = (of: SimulatedFleet) => {
    const leader = of.leader()?.elector?.leader;
    if (leader === null || leader === undefined) throw new Error('nobody leads');
    return {
      refusal: requireFormat(leader.context(), FORMAT_LATEST, 'a feature')?.problem,
      state: leader.state,
    };
  };
  const conflict = (text: RegExp) => ({ code: 'CONFLICT', message: expect.stringMatching(text) as string });
  held.join('old');
  world.runFor(3_000);
  upgraded.join('new', { priority: 9 });
  world.runFor(3_000);
  expect(ask(held).refusal).toEqual(
    conflict(new RegExp(`^a feature needs ledger format ${FORMAT_LATEST}.*formatMax is ${FORMAT_FLOOR}$`)),
  );
  const before = snapshotOf(ask(held).state, { lastHash: '' });

  held.kill('old');
  world.runFor(3_000);
  held.revive('old');
  world.runFor(10_000);
  expect(ask(upgraded).refusal).toEqual(conflict(/older release.*: old$/));

  held.leave('old');
  world.runFor(3_000);
  const { refusal, state } = ask(upgraded);
  expect([refusal, state.format]).toEqual([undefined, FORMAT_LATEST]);
  const after = snapshotOf(state, { lastHash: '' });
  expect([before, after].map((each) => [each.v, restore(each).state.format])).toEqual([
    [14, 10],
    [15, 11],
  ]);
});
