/**
 * The definition of a workflow's meaning: random programs give on Conclave an outcome and effects that they can give as plain async
 * code, or are refused before a wrong effect. `make differential SEEDS=2000` runs further seeds and counts the refusals, and `SEED=n`
 * runs one. `FEATURES=inner,cancel` limits the programs to some of the features in support/features.ts, and `FIRST_SEED=n`
 * lets several processes share the further seeds. Each seed runs in the lenient mode, with `defineWorkflow`, and under `replay: 'strict'`,
 * where every third one lists the names of its deployments in `changed`. `REPLAY=lenient`, `workflow`, `strict` or `listed` chooses one.
 * Some seeds archive everything at once, and with `ARCHIVE=eager` all do.
 */
import { afterAll, expect, test } from 'vitest';
import { cachesFor } from '../support/caches.ts';
import { seedsOf } from '../support/sample.ts';
import { compare } from './support/compare.ts';
import { laterFeatures, parseFeatures, type Mode } from './support/features.ts';
import { play } from './support/on-conclave.ts';
import { reportOf, Tally } from './support/report.ts';
import { isEagerSeed } from '../archive/support/eager.ts';

const FIXED_SEEDS = 40;
/**
 * They run without features. Their programs have a step that uses all its tries, waits that are due just before a cancellation, and a
 * wait that is withdrawn after a failure.
 */
const RARE_SEEDS = [102, 125, 338, 390, 418, 423, 705, 833];
/** They combine a deployment, a crash or plain timers with a race in which a step was cut off, removed or added. */
const RACE_SEEDS = [380, 998, 1277, 1449, 1961, 4684, 5029, 11122, 12363, 15890, 27181];
/** One branch goes on with its cleanup after another has ended the cancelled handler, or a crash follows a race that began after a cancellation. */
const CLEANUP_SEEDS = [10747, 14003];
/** A step that takes no time ties with a withdrawal, or with a stored message. */
const TIE_SEEDS = [16880, 18844];
/** A plain timer leads to a step while a `save` waits for a new leader. */
const SLOW_SAVE_SEEDS = [41293];
/** A retry helper swallows `Cancelled`, and makes its last try from another line. */
const LAST_TRY_SEEDS = [74];
/** They run without `laterFeatures`, which would change the timing for which they were chosen. */
const CHOSEN_SEEDS = [...RACE_SEEDS, ...CLEANUP_SEEDS, ...TIE_SEEDS, ...SLOW_SAVE_SEEDS];

const { SEED, FURTHER_SEEDS, FIRST_SEED, FEATURES, REPLAY } = process.env;
const range = (from: number, count: number) => Array.from({ length: count }, (_, i) => from + i);
const seeds = SEED
  ? [Number(SEED)]
  : FURTHER_SEEDS
    ? range(Number(FIRST_SEED ?? FIXED_SEEDS + 1), Number(FURTHER_SEEDS))
    : [...seedsOf({ large: FIXED_SEEDS, small: 10 }), ...RARE_SEEDS, ...LAST_TRY_SEEDS, ...CHOSEN_SEEDS];
const allowed = parseFeatures(FEATURES);
const tally = new Tally();

afterAll(() => {
  if (FURTHER_SEEDS) process.stdout.write(`\n${tally.toString()}`);
});

const modesOf = (seed: number): Mode[] =>
  REPLAY ? [REPLAY as Mode] : ['lenient', 'workflow', seed % 3 === 0 ? 'listed' : 'strict'];
const cases = seeds.flatMap((seed) => modesOf(seed).map((mode) => [seed, mode] as const));

test.each(cases)('seed %i gives what plain async code can give (%s)', async (seed, mode) => {
  const hasFaults = seed % 4 !== 0;
  const caches = cachesFor(seed % 5);
  const features = RARE_SEEDS.includes(seed)
    ? []
    : allowed.filter((each) => !(CHOSEN_SEEDS.includes(seed) && laterFeatures.includes(each)));
  const isEager = isEagerSeed(seed) && ![...RARE_SEEDS, ...CHOSEN_SEEDS].includes(seed);
  const runs = await play(seed, { isEager, hasFaults, features, mode, isPadded: caches !== 'unused' });
  for (const run of runs) {
    await compare(run, hasFaults);
    tally.add(seed, run);
  }
  const reports = runs.filter(({ differences }) => differences.length > 0).map(reportOf);
  const conditions = `${hasFaults ? 'with' : 'without'} faults, caches ${caches}${isEager ? ', eager archive' : ''}`;
  expect(reports.length, [conditions, ...reports, 'tasks that differ'].join('\n\n')).toBe(0);
});
