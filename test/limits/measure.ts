/**
 * A program that exceeds each limit twice and `FAR_TIMES` times in a simulated fleet, and prints one `Measured` a line. It counts work as calls
 * of functions, which does not depend on the machine. An argument selects the rows whose title contains it.
 */
import { Session } from 'node:inspector/promises';
import type { Excess } from './over-limit-cases.ts';

export interface Run {
  readonly code: unknown;
  readonly message: string;
  readonly calls: number;
  /** In the simulation's time. */
  readonly tookMs: number;
  readonly term: number;
  readonly problems: readonly string[];
}

export interface Measured {
  readonly title: string;
  readonly twice: Run;
  readonly far: Run;
}

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
// Only code that is loaded from here on is counted.
const { simulateFleet } = await import('../../src/simulation/index.ts');
const { excesses, FAR_TIMES, titleOf } = await import('./over-limit-cases.ts');

/** The calls since the last time. */
async function takeCalls(): Promise<number> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return result
    .flatMap(({ functions }) => functions)
    .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
}

async function run({ exceed }: Excess, times: number): Promise<Run> {
  const simulation = simulateFleet({ seed: 1 });
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const settings = { keptBytesMax: 24 * 2 ** 20, coldAfterMs: 0 };
  await simulation.joinFleet({ id: 'leader', priority: 1, settings, log });
  await simulation.joinFleet({ id: 'standby', settings, log });
  const fleet = await simulation.connectFleet({ log });
  const join: Parameters<Excess['exceed']>[0]['join'] = (options) =>
    simulation.joinFleet({ id: 'worker', electable: false, slots: 4, settings, log, ...options });
  const startedAt = simulation.world.now;
  await takeCalls();
  const { code, message } = await exceed({ fleet, join, times }).then(
    () => ({ code: null, message: 'it was accepted' }),
    (error: unknown) => error as Pick<Run, 'code' | 'message'>,
  );
  const [calls, tookMs] = [await takeCalls(), simulation.world.now - startedAt];
  const { term } = await fleet.status();
  return { code, message, calls, tookMs, term, problems: simulation.report().problems };
}

for (const excess of excesses) {
  const title = titleOf(excess);
  if (!title.includes(process.argv[2] ?? '')) continue;
  const measured: Measured = { title, twice: await run(excess, 2), far: await run(excess, FAR_TIMES) };
  process.stdout.write(`${JSON.stringify(measured)}\n`);
}
