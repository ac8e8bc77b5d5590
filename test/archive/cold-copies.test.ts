/** The benchmark's generator makes the rows that real calls make. */
import { expect, test } from 'vitest';
import { Copier } from '../../bench/idle/copier.ts';
import { device, handlers, install, nameOf, VARIANTS } from '../../bench/idle/devices.ts';
import { times } from '../simulation/support/request-fleet.ts';
import { coldFleet } from './support/cold-fleet.ts';
import { taskOfRow } from '../../src/domain/fleet/archived-runs.ts';

/** Without the times, sequences and other counters, in which any two rows differ. */
function masked(row) {
  return JSON.stringify(row).replaceAll(/\b\d+\b/g, (number) => (number.length === 13 ? 'time' : 'number'));
}

function identityOf(row) {
  const { spec, ordinal, submittedAt } = taskOfRow(row);
  return [spec.id, spec.options.name, ordinal, submittedAt];
}

test('a copy has the row of a device that was installed by a call', async () => {
  const { fleet, state, pass, recalls } = await coldFleet({ machines: handlers });
  await Promise.all(times(VARIANTS).map((number) => install(fleet, device, number)));
  while (state.counts.tasks.suspended < VARIANTS) await pass(10);
  const copier = new Copier(state);
  const numbers = times(VARIANTS).map((number) => VARIANTS + number);
  for (const number of numbers) await install(fleet, device, number);
  await pass(5_000);
  for (const number of numbers) await fleet.actor(device, nameOf(number)).call('report');
  const real = recalls().map(({ row }) => row);
  const copies = numbers.map((number, i) => copier.rowOf(number, taskOfRow(real[i]).submittedAt));
  expect(copies.map(masked)).toEqual(real.map(masked));
  expect(copies.map(identityOf)).toEqual(real.map(identityOf));
});
