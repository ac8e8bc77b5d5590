/** The systems that are compared, and the load that each of them gets. */
import { textLengthOf, textValue, type Tally } from './values.ts';

/** A system that runs jobs in four processes. Whatever it confirms is on disk. */
export interface Contestant {
  readonly name: string;
  /** Submits all payloads at once. Resolves when every completion is recorded. */
  work(payloads: readonly unknown[]): Promise<void>;
  /** Runs one job and waits for it as a user would. Default: `work`. */
  workOne?(payload: unknown): Promise<void>;
  /** What its workers have done so far. Call it only while none of the measured jobs is in flight. */
  tally(): Promise<Tally>;
  close(): Promise<void>;
}

/** The number of worker processes of each contestant, and the concurrency of each. */
export const PROCESSES = 4;
export const SLOTS = 200;
/** A fleet throttles a client that submits heavily, which can take long on a slow machine. */
export const PATIENCE_MS = 100_000;

export interface Load {
  /** Tasks per submit. */
  readonly batch: number;
  /** Bytes of a payload as JSON; 0: null. */
  readonly payloadBytes: number;
  /** Bytes of a result as JSON, for a load without payloads. Default: no result. */
  readonly resultBytes?: number;
  /** Tasks in flight at any time. Default: the number of slots. */
  readonly underWay?: number;
}

function payloadOf({ payloadBytes, resultBytes }: Load): unknown {
  if (resultBytes !== undefined) return { resultBytes };
  return payloadBytes === 0 ? null : textValue(payloadBytes);
}

/** Applies the load for `ms`, then waits for the tasks in flight. Returns tasks per second. Throws like `checked`. */
export async function rateOf(contestant: Contestant, load: Load, ms: number): Promise<number> {
  let tookMs = 0;
  const tasks = await checked(contestant, load, async () => {
    const startedAt = performance.now();
    const count = await tasksOf(contestant, load, ms);
    tookMs = performance.now() - startedAt;
    return count;
  });
  return (tasks * 1_000) / tookMs;
}

/** Returns what `run` returns: its number of jobs. Throws unless the contestant's workers have done as many, with all their bytes. */
export async function checked(
  contestant: Pick<Contestant, 'name' | 'tally'>,
  { payloadBytes, resultBytes }: Pick<Load, 'payloadBytes' | 'resultBytes'>,
  run: () => Promise<number>,
): Promise<number> {
  const before = await contestant.tally();
  const jobs = await run();
  const after = await contestant.tally();
  const bytes = jobs * (textLengthOf(payloadBytes) + textLengthOf(resultBytes));
  const done = { jobs: after.jobs - before.jobs, bytes: after.bytes - before.bytes };
  if (done.jobs >= jobs && done.bytes >= bytes) return jobs;
  throw new Error(
    `${contestant.name} confirmed ${jobs} jobs with ${bytes} bytes, but did ${done.jobs} with ${done.bytes}`,
  );
}

/** Like `rateOf`, but returns the number of tasks, and submits no more once it has submitted `tasksMax`. */
export async function tasksOf(
  contestant: Contestant,
  load: Load,
  ms: number,
  tasksMax = Infinity,
): Promise<number> {
  const payloads = Array.from({ length: load.batch }, () => payloadOf(load));
  const startedAt = performance.now();
  let tasks = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() - startedAt < ms && tasks < tasksMax) {
      tasks += payloads.length;
      await contestant.work(payloads);
    }
  };
  const { batch, underWay = PROCESSES * SLOTS } = load;
  await Promise.all(Array.from({ length: Math.ceil(underWay / batch) }, loop));
  return tasks;
}
