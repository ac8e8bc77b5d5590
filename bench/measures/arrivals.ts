/** Workflows that arrive at random, whether or not earlier ones have ended, as the requests of many users do. */
import { setTimeout as delay } from 'node:timers/promises';
import { SeededRandom } from '../../src/simulation/engine/random.ts';
import { callsWithin, STEPS } from '../contestants/durable.ts';
import { allOf, compare, type DurablePace } from './durable-turns.ts';
import { quantile } from './figures.ts';
import { atMost, type Finding } from './finding.ts';
import { DELAY_MS, type DistantSides } from './network.ts';

const PER_SECOND = 200;

export async function arrivalsOf(sides: DistantSides, pace: DurablePace): Promise<Finding[]> {
  const { ours, releases, restate, proxy } = sides;
  const arrivals = arrivalsWithin(pace.turnMs);
  for (const side of allOf(sides)) {
    await callsWithin(pace.warmMs / 2, () => side.workflow());
    // Work in lock step leaves the code for small batches cold.
    await timesOf(() => side.workflow(), arrivalsWithin(pace.warmMs / 2));
  }
  await proxy.setDelay(DELAY_MS);
  const findings: Finding[] = [];
  for (const [name, share] of Object.entries({ median: 0.5, '99th percentile': 0.99 })) {
    const found = await compare(ours, pace, {
      measure: `a workflow of ${STEPS} steps among ${PER_SECOND} random arrivals a second, ${name}, at ${DELAY_MS} ms each way`,
      unit: 'ms',
      turn: async (side) => ({
        value: quantile(await timesOf(() => side.workflow(), arrivals), share),
        calls: arrivals.length,
      }),
      beside: [
        { rival: restate },
        ...releases.map((rival) => (share === 0.5 ? { rival, target: atMost(0.7) } : { rival })),
      ],
    });
    findings.push(...found);
  }
  await proxy.setDelay(0);
  return findings;
}

/** The times of a Poisson process, in milliseconds from its start. They are the same in every turn and run. */
function arrivalsWithin(ms: number): number[] {
  const random = new SeededRandom(1);
  const arrivals: number[] = [];
  for (let at = 0; at < ms; at -= (Math.log(1 - random.next()) * 1_000) / PER_SECOND) arrivals.push(at);
  return arrivals;
}

/** Returns how long each run took. One that this process starts late counts from its arrival, so that a stall is not hidden. */
function timesOf(run: () => Promise<void>, arrivals: readonly number[]): Promise<number[]> {
  const start = performance.now();
  return Promise.all(
    arrivals.map(async (at) => {
      await delay(at);
      const arrivedAt = Math.min(start + at, performance.now());
      await run();
      return performance.now() - arrivedAt;
    }),
  );
}
