/** The figures by task type, for tasks that suspend. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';

test('time spent suspended counts as neither waiting nor run time, and waking does not count as throughput', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'a',
    tasks: {
      nap: async (_task, { sleep }) => {
        await sleep('first', 60_000);
        await sleep('second', 60_000);
      },
    },
  });
  const handle = await fleet.submit({ type: 'nap' });
  await handle.result();
  const task = await fleet.task(handle.id);
  expect(task.attempts.map(({ end }) => end)).toEqual(['suspended', 'suspended', 'completed']);
  const [nap] = (await fleet.types()).types;
  expect(nap).toMatchObject({ completed: 1, failed: 0 });
  for (const ms of [task.runMs, task.waitingMs, nap?.runMs?.p95, nap?.waitingMs?.p95])
    expect(ms).toBeLessThan(1_000);
});
