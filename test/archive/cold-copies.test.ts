/** The benchmark's generator makes the rows that real calls make. */
import { expect, test } from 'vitest';
import { Copier } from '../../bench/idle/copier.ts';
import { device, handlers, install, nameOf, VARIANTS } from '../../bench/idle/devices.ts';
import { nextLeader } from '../../bench/own-leader.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { coldFleet } from './support/cold-fleet.ts';

/** Without the ids, names, serials, salts, times and sequences, in which any two rows differ. */
function masked(row) {
  return JSON.stringify(row)
    .replaceAll(/[\da-f]{64}|[\dA-Z]{26}|dev-\d{8}/g, (text) => '#'.repeat(text.length))
    .replaceAll(/\b\d+\b/g, (number) => (number.length === 13 ? 'time' : 'number'));
}

test('a copy has the row of a device that was installed by a call', async () => {
  const [leader, stage] = await Promise.all([nextLeader(), coldFleet({ machines: handlers })]);
  const { fleet, state, pass, recalls } = stage;
  const copier = new Copier(leader);
  for (const number of times(2 * VARIANTS)) {
    if (number < VARIANTS) await install(fleet, device, number);
    else copier.copy(number);
    await pass(50);
  }
  await pass(5_000);
  expect(state.coldTasks).toBe(2 * VARIANTS);
  expect([...state.census.values()].map(({ count }) => count)).toEqual([2 * VARIANTS]);
  for (const number of times(2 * VARIANTS))
    expect(await fleet.actor(device, nameOf(number)).call('report')).toBe(1);
  const rows = recalls().map(({ row }) => masked(row));
  expect(rows.slice(VARIANTS)).toEqual(rows.slice(0, VARIANTS));
});
