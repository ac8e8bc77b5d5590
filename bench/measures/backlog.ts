/** The cost of a long queue: throughput while many other tasks wait, and the leader's memory per waiting task. */
import type { Conclave } from '../contestants/conclave.ts';
import { PROCESSES, rateOf, SLOTS, tasksOf, type Load } from '../contestants/contestant.ts';
import { inTurns } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';
import { because, withReasons } from './reasons.ts';
import type { Pace } from './throughput.ts';

/** Capacity for the backlog and for the measured tasks. */
export const backlogSettings = { tasksMax: 2_000_000 };

export interface Backlogs {
  /** Both are new fleets with `backlogSettings`. */
  readonly few: Conclave;
  readonly many: Conclave;
}

export interface BacklogOptions extends Pace {
  readonly tasks: number;
}

const BATCH = 1_000;
const SUBMITS_AT_ONCE = 2;
const WAITING = 1_000;
/** The measured tasks are placed first, so the backlog keeps waiting. */
const load: Load = { batch: 100, payloadBytes: 0, underWay: PROCESSES * SLOTS + WAITING };

export async function backlogOf(
  { few, many }: Backlogs,
  { tasks, rounds, turnMs }: BacklogOptions,
): Promise<readonly Finding[]> {
  await many.pause();
  await few.pause();
  const before = await many.leader();
  await fill(many, tasks);
  const after = await many.leader();
  const objects = (after.heapBytes - before.heapBytes) / tasks;
  const buffers = (after.bufferBytes - before.bufferBytes) / tasks;
  const turnOf = (fleet: Conclave) => async (): Promise<number> => {
    await fleet.resume();
    const rate = await rateOf(fleet, load, turnMs);
    await fleet.pause();
    return rate;
  };
  const rates = await inTurns(
    rounds,
    new Map([
      ['few', turnOf(few)],
      ['many', turnOf(many)],
    ]),
  );
  const others = `Conclave with ${WAITING} pending`;
  await many.resume();
  const speed = findingOf({
    measure: `with ${tasks} pending tasks`,
    unit: 'tasks/s',
    ours: rates.get('many') ?? [],
    rival: { name: others, values: rates.get('few') ?? [] },
    target: { of: 'ratio', is: 'at least', value: 0.85 },
  });
  const memory = findingOf({
    measure: 'memory of the leader for a pending task',
    unit: 'bytes',
    ours: [objects + buffers],
    target: { of: 'ours', is: 'at most', value: 500 },
  });
  return [
    ...(await withReasons([speed], many, () => tasksOf(many, load, turnMs))),
    because(memory, [
      `${Math.round(objects)} bytes are objects, ${Math.round(buffers)} are buffers outside of the heap`,
    ]),
  ];
}

async function fill(fleet: Conclave, tasks: number): Promise<void> {
  let left = tasks;
  const loop = async (): Promise<void> => {
    while (left > 0) {
      const count = Math.min(BATCH, left);
      left -= count;
      await fleet.leave(count);
    }
  };
  await Promise.all(Array.from({ length: SUBMITS_AT_ONCE }, loop));
}
