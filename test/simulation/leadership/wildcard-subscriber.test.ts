/** A wildcard subscriber suppresses no-responders replies, but deaths must still be detected quickly. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';
import { seedsOf } from '../../support/sample.ts';

async function stageOf(seed: number, isWatched: boolean): Promise<Stage> {
  const stage = new Stage(defaultCharts, seed);
  if (isWatched)
    stage.world
      .host('watcher')
      .ports(stage.fleet.name)
      .bus.subscribe('>', () => undefined);
  stage.join({ a: { priority: 3 }, b: { priority: 2 }, c: {} });
  await stage.led('a');
  await stage.stand({ a: 'alive', b: 'alive', c: 'alive' });
  await stage.run(2_000 + 17 * seed);
  return stage;
}

async function failOverMs(seed: number, isWatched: boolean): Promise<number> {
  const stage = await stageOf(seed, isWatched);
  const diedAt = stage.world.now;
  stage.fleet.kill('a');
  await stage.led('b');
  const tookMs = stage.world.now - diedAt;
  stage.over();
  return tookMs;
}

/** With the watcher it takes at most 0.3 s more than without. */
async function expectAsSoon(measure: (seed: number, isWatched: boolean) => Promise<number>): Promise<void> {
  for (const seed of seedsOf({ large: 10, small: 3 })) {
    const [alone, watched] = [await measure(seed, false), await measure(seed, true)];
    expect(watched - alone, `seed ${seed}`).toBeLessThanOrEqual(300);
  }
}

test('a wildcard subscriber delays a fail-over by at most 0.3 s', () => expectAsSoon(failOverMs));

/** From the death of an agent to that in the ledger, when work is on its way to it. */
async function deathMs(seed: number, isWatched: boolean): Promise<number> {
  const stage = await stageOf(seed, isWatched);
  stage.join({ d: { capabilities: ['gpu'], electable: false } });
  await stage.stand({ d: 'alive' });
  stage.fleet.kill('d');
  const diedAt = stage.world.now;
  await stage.submit({}, { requiredCapabilities: ['gpu'] });
  await stage.stand({ d: 'dead' });
  const tookMs = stage.world.now - diedAt;
  stage.over();
  return tookMs;
}

test('a wildcard subscriber delays detecting an agent that died before its assignment by at most 0.3 s', () =>
  expectAsSoon(deathMs));

test("a wildcard subscriber does not delay the join of a killed agent's replacement", async () => {
  const stage = await stageOf(1, true);
  stage.fleet.kill('c');
  stage.world.host('c').restart();
  const killedAt = stage.world.now;
  stage.join({ c: {} });
  await stage.until('it is in', () => stage.node('c').worker.isActive);
  expect(stage.world.now - killedAt).toBeLessThan(1_000);
  stage.over();
});
