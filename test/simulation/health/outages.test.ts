/** An outage of NATS is recorded once, with its length, whoever leads afterwards. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { downtimeOf } from '../../../src/runtime/reads/past/downtime.ts';
import { Stage, type StageOptions } from '../behaviours/stage.ts';

/** The fleet has written nothing for a while, so the gap between entries is no measure of the outage. */
async function idleFleet(seed: number, options?: StageOptions): Promise<Stage> {
  const stage = new Stage(defaultCharts, seed, options);
  stage.join({ ada: { priority: 2 }, bob: {}, cyd: {} });
  await stage.led('ada');
  await stage.run(20_000);
  return stage;
}

const cases = [1, 2, 3].flatMap((seed) => [1_000, 17_000].map((downMs) => [downMs, seed] as const));

test.each(cases)('records a broker outage of %i ms (seed %i)', async (downMs, seed) => {
  const stage = await idleFleet(seed);
  stage.world.broker.restart(downMs);
  await stage.run(downMs + 15_000);
  const { outages, term } = stage.ledger;
  expect(outages).toMatchObject([{ part: 'connection' }]);
  expect(term > 1).toBe(downMs > 10_000);
  const { totalMs, periods } = downtimeOf(stage.ledger, {});
  expect(periods).toMatchObject([{ term: term > 1 ? term : null }]);
  for (const ms of [outages[0]?.durationMs, totalMs]) {
    expect(ms).toBeGreaterThan(downMs - 100);
    expect(ms).toBeLessThan(downMs + 4_000);
  }
});

test('records a JetStream fail-over, during which the leader keeps its term', async () => {
  const stage = await idleFleet(1, { world: { ledgerReplicas: 3 } });
  stage.world.ledger(stage.fleet.name).failOver(6_000);
  await stage.becomes(await stage.submit({}), 'completed');
  await stage.run(1_000);
  expect(stage.ledger).toMatchObject({ term: 1, outages: [{ part: 'jetstream', observer: 'ada' }] });
  expect(stage.ledger.outages[0]?.durationMs).toBeGreaterThan(3_000);
});

test('the death of a leader after an outage is not another outage', async () => {
  const stage = await idleFleet(1);
  stage.world.broker.restart(1_000);
  await stage.run(8_000);
  stage.world.host('ada').crash();
  await stage.run(15_000);
  expect(downtimeOf(stage.ledger, {}).periods).toMatchObject([{ term: null }, { term: 2, outageMs: 0 }]);
});
