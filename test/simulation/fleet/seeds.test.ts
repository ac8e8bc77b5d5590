/** Random fleets under random faults, one test per seed. `make simulate SEEDS=1000` runs more of them, and faster. */
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { seedsOf } from '../../support/sample.ts';
import { runSeed } from '../support/fault-run.ts';

/** Eight consecutive seeds cover every kind of run. */
const seeds = seedsOf({ large: 16, small: 8 });
const simulationFolder = dirname(import.meta.dirname);

test.each(seeds)('seed %i', async (seed) => {
  const withPaths: unknown[] = [];
  const { problems } = await runSeed({
    seed,
    onEntry: (_, { events }) =>
      withPaths.push(...events.filter((event) => JSON.stringify(event).includes(simulationFolder))),
  });
  const replay = `seed ${seed}; see it with: make replay SEED=${seed} (TRACE=1 for every step)`;
  expect(problems.length === 0 ? '' : [replay, ...problems].join('\n')).toBe('');
  // A stored stack would make the digest of `make simulate` depend on the checkout's path and on line numbers.
  expect(withPaths).toEqual([]);
});

test('the same seed gives the same simulation, step for step', async () => {
  const lines: string[][] = [[], []];
  for (const each of lines) await runSeed({ seed: 1, faultsMs: 8_000, trace: (line) => each.push(line) });
  expect(lines[0]?.length).toBeGreaterThan(1_000);
  expect(lines[1]).toEqual(lines[0]);
});
