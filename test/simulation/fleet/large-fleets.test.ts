/**
 * Hundreds of agents that all may lead, on a few cores. `make simulate-large SEEDS=200` plays more of them, with up to a thousand
 * agents; by default there is one of three hundred.
 */
import { expect, test } from 'vitest';
import { SimulatedFleet, SimulatedWorld } from '../../../src/simulation/index.ts';
import { runLargeFleet, LargeFleet } from '../support/large-fleet.ts';

const count = Number(process.env['CROWDS'] ?? 0);
const seeds = Array.from({ length: Math.max(1, count) }, (_, i) => i + 1);
const agentsOf = (seed: number): number => (count === 0 ? 300 : 300 + 100 * (seed % 8));

test.each(seeds)(
  'a large fleet survives startup, a broker outage and churn with no false deaths: seed %i',
  async (seed) => {
    const { problems, deaths, killed } = await runLargeFleet(seed, agentsOf(seed));
    expect(problems).toEqual([]);
    expect(deaths).toBe(killed);
  },
);

test('a thousand agents that start at once all join', async () => {
  const stage = new LargeFleet(95);
  expect(await stage.start(1_000)).toBeLessThan(5_000);
  expect(stage.checker.state.term).toBe(1);
});

test('only a few agents of a large fleet wake when there is no leader', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const fleet = new SimulatedFleet(world);
  const awake = (): string[] =>
    [...fleet.nodes].flatMap(([host, { elector }]) => (elector?.states.election === 'dormant' ? [] : host));
  /** The most agents that are awake before there is a leader. */
  const wake = async (): Promise<number> => {
    let most = 0;
    while (fleet.leaders().length === 0 && world.now < 30_000) {
      await world.advance(5);
      most = Math.max(most, awake().length);
    }
    return most;
  };
  for (let i = 1; i <= 150; i += 1) fleet.join(`n${i}`);
  expect(await wake()).toBeLessThan(30);
  await world.advance(5_000);
  // The leader and the five that stand by.
  expect(awake()).toHaveLength(6);
  for (const host of awake()) fleet.kill(host);
  expect(await wake()).toBeLessThan(30);
  expect(fleet.leaders()).toHaveLength(1);
});

test('most agents of a large fleet stay asleep while the ledger refuses writes', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const fleet = new SimulatedFleet(world);
  for (let i = 1; i <= 60; i += 1) fleet.join(`n${i}`);
  await world.advance(5_000);
  world.ledger('default').failOver(60_000);
  // The leader finds out that it can write nothing, and leads no more.
  const submitted = fleet.client('client', 90_000).submitMany([{ type: 'work', payload: null }]);
  await world.advance(59_000);
  const asleep = [...fleet.nodes.values()].filter(({ elector }) => elector?.states.election === 'dormant');
  expect(asleep.length).toBeGreaterThan(45);
  await world.settle(submitted);
  expect(fleet.leaders()).toHaveLength(1);
});
