/** Retries that wait for a busy agent do not cost their parent its deadline. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };

test.each([
  ['expires', { expiresMs: 25_000 }, 600_000],
  ['races them against a sleep', {}, 25_000],
])('children outlast an outage in time for a parent that %s', async (_, options, limitMs) => {
  const sim = simulateFleet({ seed: 1 });
  let downUntil = 0;
  const job = defineTask('job').handle(async ({ payload }) => {
    if (payload === 'long') await sim.sleep(60_000);
    else if (sim.world.now < downUntil) throw new Error('503');
  });
  const batch = defineWorkflow('batch').handle((_task, { call, sleep }) => {
    const calls = Array.from({ length: 8 }, (_each, i) => call(`job ${i}`, { type: 'job', maxRetries: 8 }));
    return Promise.race([
      Promise.all(calls).then(() => 'in time'),
      sleep('limit', limitMs).then(() => 'late'),
    ]);
  });
  const { fleet } = await sim.joinFleet({ id: 'busy', log, slots: 1, tasks: [job] });
  await fleet.submit({ type: 'job', payload: 'long' });
  await sim.joinFleet({ id: 'large', log, slots: 16, tasks: [job, batch] });
  downUntil = sim.world.now + 10_000;
  expect(await (await fleet.submit({ type: 'batch', ...options })).result()).toBe('in time');
});
