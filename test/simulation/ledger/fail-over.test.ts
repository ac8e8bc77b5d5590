/** A JetStream fail-over on a three-replica ledger: appends fail for a while, and nothing else is wrong. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';
import { sample } from '../../support/sample.ts';

const COUNT = sample({ large: 40, small: 8 });
/** Spread evenly up to 40, because the seed also sets the length of the fail-over. */
const seeds = Array.from({ length: COUNT }, (_, i) => ((i + 1) * 40) / COUNT);

test.each(seeds)('the leader keeps its term during a JetStream fail-over (seed %i)', async (seed) => {
  const stage = new Stage(defaultCharts, seed, { world: { ledgerReplicas: 3 } });
  stage.join({ ada: { priority: 2 }, bob: {}, cyd: {} });
  await stage.led('ada');
  await stage.stand({ ada: 'alive', bob: 'alive', cyd: 'alive' });
  const { term } = stage.ledger;
  // NATS's takes 4 to 10 s.
  stage.world.ledger(stage.fleet.name).failOver(4_000 + 150 * seed);
  const task = await stage.world.settle(stage.client.submit({ type: 'work', payload: {} }), {
    withinMs: 30_000,
  });
  await stage.becomes(task.id, 'completed');
  expect([stage.ledger.term, stage.ledger.leader?.id]).toEqual([term, 'ada']);
});
