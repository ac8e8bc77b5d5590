/** An agent that the simulation has restarted works like the one that the test has started. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';

test.each([
  ['trouble', 0, (simulation) => simulation.trouble({ forMs: 20_000 })],
  ['crashes', 1, (simulation, fleet) => fleet.submit({ type: 'work' }).then(() => simulation.pass(20_000))],
])('after %s, awaiting its calls lets time pass', async (_, crashes, disturb) => {
  const simulation = simulateFleet({ seed: 1, crashes });
  const first = await simulation.joinFleet({ id: 'ada', tasks: { work: () => 1 } });
  const fleet = await simulation.connectFleet();
  while (simulation.agentOf('ada') === first) await disturb(simulation, fleet);
  await simulation.pass(60_000);
  const restarted = simulation.agentOf('ada');
  expect(await restarted.fleet.status()).toMatchObject({ leader: 'ada' });
  await restarted.leave();
  await expect(restarted.ended).resolves.toBeUndefined();
});
