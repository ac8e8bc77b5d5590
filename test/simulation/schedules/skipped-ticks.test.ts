/** A skipped tick of a schedule with rare ticks is reported at once. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { QueriesStage } from '../../unit/support/queries-fixture.ts';
import { DAY, HOUR, MINUTE, replayed } from '../support/schedule-fleet.ts';

async function billing(timing) {
  const sim = simulateFleet({ seed: 1, wallStartMs: Date.parse('2027-03-01T00:00:00Z') });
  const warnings = [];
  const log = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  const bill = defineWorkflow('bill');
  const tasks = [bill.handle((_, { receive }) => receive('sign-off'))];
  const join = () => sim.joinFleet({ id: 'ada', log, tasks });
  const agent = await join();
  const fleet = await sim.connectFleet();
  await fleet.schedule('s', { ...timing, task: bill.task(null) });
  const signOff = async () =>
    fleet.send((await fleet.tasks({ status: 'suspended' })).tasks[0].id, { type: 'signed' });
  const attention = async () => {
    // The entry gives the state the current time.
    await fleet.submit({ type: 'clock' }).then(({ id }) => fleet.cancel(id));
    const { state } = replayed(sim.world.ledger('default').entries.map(({ data }) => decodeEntry(data)));
    const stage = new QueriesStage();
    stage.fleet.wait(state.at - stage.fleet.at);
    return stage
      .freshQueries(() => state)
      .overview()
      .attention.filter(({ kind }) => kind === 'schedule');
  };
  return { ...sim, agent, join, fleet, warnings, signOff, attention };
}

const monthly = { cron: '0 6 1 * *' };

test('a skipped month warns once, and needs attention until the schedule runs again', async () => {
  const { fleet, pass, warnings, signOff, attention } = await billing(monthly);
  await pass(31 * DAY);
  expect([warnings, await attention()]).toEqual([[], []]);
  await pass(DAY);
  const row = { id: 's', text: 'schedule `s` skipped a tick', since: Date.parse('2027-04-01T06:00:00Z') };
  expect(await attention()).toMatchObject([row]);
  expect(await fleet.status()).toMatchObject({ health: 'healthy' });
  await signOff();
  await pass(DAY);
  expect(await attention()).toMatchObject([row]);
  expect(warnings).toEqual([
    expect.stringMatching(/schedule s skipped its tick of 2027-04-01T06:00.*run-schedule s/),
  ]);
  await fleet.runSchedule('s');
  expect(await attention()).toEqual([]);
});

test('a month that the fleet was down for is reported, although the latest tick runs', async () => {
  const { agent, join, pass, warnings, attention } = await billing(monthly);
  await agent.leave();
  await pass(33 * DAY);
  await join();
  await pass(MINUTE);
  expect(warnings).toContainEqual(expect.stringContaining('skipped its tick of 2027-03-01T06:00'));
  expect(await attention()).toMatchObject([{ detail: 'only the latest missed tick runs' }]);
});

test.each([
  [HOUR, 1],
  [HOUR - MINUTE, 0],
])('with a tick every %d ms, the first skip gives %d warnings', async (everyMs, count) => {
  const { pass, warnings, attention } = await billing({ everyMs });
  await pass(2 * everyMs);
  await pass(MINUTE);
  expect(await attention()).toHaveLength(count);
  expect(warnings).toHaveLength(count);
});

test('a paused schedule skips nothing', async () => {
  const { fleet, pass, warnings, attention } = await billing(monthly);
  await pass(DAY);
  await fleet.pause('schedule:s');
  await pass(40 * DAY);
  expect([warnings, await attention()]).toEqual([[], []]);
});
