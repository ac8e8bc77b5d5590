/**
 * `make simulate SEEDS=n` runs that many seeds, on one thread per core. It prints each violation with its seed, and then a summary.
 * `KIND=lone` selects only seeds of that kind. Every hundredth seed runs twice, and must give identical traces.
 * `ARCHIVE=eager` lets every fleet archive everything at once, and not only some.
 */
import { createHash } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { runSeed, type Verdict } from './support/fault-run.ts';
import { runKindOf, runKinds } from './support/run-profiles.ts';

const TWICE_EVERY = 100;
const PRINT_EVERY = 100;
const print = (line: string): boolean => process.stdout.write(`${line}\n`);

if (isMainThread) process.exitCode = await simulate();
else parentPort?.on('message', (seed: number) => void play(seed).then((end) => parentPort?.postMessage(end)));

interface Played {
  readonly verdict: Verdict;
  /** The second run gave a different trace. */
  readonly differs: boolean;
}

async function play(seed: number): Promise<Played> {
  const verdict = await runSeed({ seed });
  if (seed % TWICE_EVERY !== 1) return { verdict, differs: false };
  const again = await runSeed({ seed });
  return { verdict, differs: again.hash !== verdict.hash };
}

async function simulate(): Promise<number> {
  const first = numberIn('FIRST', 1);
  const count = numberIn('SEEDS', 50);
  const threads = Math.min(availableParallelism(), count);
  const startedAt = performance.now();
  const seeds = seedsFrom(first, count);
  const range = `seeds ${seeds[0]} to ${seeds.at(-1)}`;
  print(`${range}, ${threads} at a time`);
  const played: Played[] = [];
  const hear = (end: Played): void => {
    played.push(end);
    for (const problem of problemsOf(end)) print(problem);
    if (played.length % PRINT_EVERY === 0 && played.length < count) print(`${played.length} done`);
  };
  await Promise.all(Array.from({ length: threads }, () => work(seeds, hear)));
  const realMs = performance.now() - startedAt;
  for (const line of summaryOf(played, realMs)) print(line);
  const bad = played.filter((end) => problemsOf(end).length > 0).map(({ verdict }) => verdict.seed);
  print(`${range}: ${bad.length === 0 ? 'no violation' : `violated by ${bad.join(', ')}`}`);
  return bad.length === 0 ? 0 : 1;
}

function seedsFrom(first: number, count: number): number[] {
  const wanted = process.env['KIND'] ?? '';
  const names: readonly string[] = runKinds;
  if (wanted !== '' && !names.includes(wanted))
    throw new Error(`KIND must be one of ${names.join(', ')}, not ${wanted}`);
  const seeds: number[] = [];
  for (let seed = first; seeds.length < count; seed++)
    if (wanted === '' || runKindOf(seed) === wanted) seeds.push(seed);
  return seeds;
}

/** Runs seeds on one thread until none is left. */
async function work(seeds: number[], hear: (end: Played) => void): Promise<void> {
  const worker = new Worker(new URL(import.meta.url));
  await new Promise<void>((resolve, reject) => {
    const next = (): void => {
      const seed = seeds.shift();
      if (seed === undefined) resolve();
      else worker.postMessage(seed);
    };
    worker.on('message', (end: Played) => {
      hear(end);
      next();
    });
    worker.on('error', reject);
    next();
  });
  await worker.terminate();
}

function problemsOf({ verdict, differs }: Played): string[] {
  const { seed, problems } = verdict;
  const found = problems.map((problem) => `seed ${seed}: ${problem}`);
  if (differs) found.push(`seed ${seed}: its second trace differs from its first`);
  return found.length === 0 ? [] : [...found, `seed ${seed}: see it with \`make replay SEED=${seed}\``];
}

function summaryOf(played: readonly Played[], realMs: number): string[] {
  const lines = runKinds.map((name) => {
    const of = played.filter(({ verdict }) => verdict.profile === name).map(({ verdict }) => verdict);
    const sum = (what: 'virtualMs' | 'steps' | 'strikes' | 'entries' | 'recalls'): number =>
      of.reduce((total, verdict) => total + verdict[what], 0);
    return (
      `${name.padEnd(8)} ${of.length} seeds, ${(sum('virtualMs') / 1_000).toFixed(0)} s simulated, ` +
      `${sum('strikes')} faults, ${sum('entries')} entries, ${sum('recalls')} recalls, ${sum('steps')} steps`
    );
  });
  const virtualMs = played.reduce((total, { verdict }) => total + verdict.virtualMs, 0);
  const rate = (virtualMs / realMs).toFixed(0);
  lines.push(
    `${(virtualMs / 1_000).toFixed(0)} s simulated in ${(realMs / 1_000).toFixed(1)} s: ${rate} times real time`,
  );
  // A refactoring that changes no behaviour leaves this digest as it is.
  const traces = played.map(({ verdict }) => `${verdict.seed}:${verdict.hash}`).sort();
  lines.push(
    `digest of all traces: ${createHash('sha256').update(traces.join()).digest('hex').slice(0, 16)}`,
  );
  return lines;
}

function numberIn(name: string, otherwise: number): number {
  const text = process.env[name] ?? '';
  const value = text === '' ? otherwise : Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new Error(`${name} must be a whole number above 0, not ${text}`);
}
