/** The option `crashes` spares an agent whose `joinFleet` the test still awaits. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';

test.each([1, 2, 3, 4, 5])('agents join a fleet that crashes, seed %i', async (seed) => {
  const { joinFleet, connectFleet, sleep, settled } = simulateFleet({
    seed,
    crashes: 1,
    patienceMs: 120_000,
  });
  await joinFleet({ id: 'ada', tasks: { work: () => 1 } });
  const fleet = await connectFleet();
  await fleet.submit({ type: 'work', delayMs: 20 });
  const ids = Array.from({ length: 8 }, (_, i) => `agent-${i}`);
  const agents = await settled(Promise.all(ids.map((id, i) => sleep(19 + i).then(() => joinFleet({ id })))));
  expect(agents.map(({ id }) => id)).toEqual(ids);
});
