/** What waiting costs in the default settings: the leader's memory, its processor time when idle, and a fail-over. */
import type { TaskInput } from 'conclave';
import { setTimeout as delay } from 'node:timers/promises';
import type { Conclave } from '../contestants/conclave.ts';
import { durableTypesOf } from '../contestants/durable-types.ts';
import { findingOf, type Finding } from './finding.ts';
import type { Pace } from './throughput.ts';

const BATCH = 500;
const POLL_MS = 50;
const { reminder, sleeper, steps } = durableTypesOf();

/** Submitting throws if the tasks do not fit. The fleet must be new, and has lost its leader afterwards. */
export async function suspendedOf(conclave: Conclave, tasks: number, { turnMs }: Pace): Promise<Finding[]> {
  const bytes = await fill(conclave, tasks, () => sleeper.task(null));
  const before = await conclave.costs();
  const idleSince = performance.now();
  await delay(5 * turnMs);
  const cores = ((await conclave.costs()).leader - before.leader) / (performance.now() - idleSince);
  const { leader } = await conclave.fleet.status();
  const killedAt = performance.now();
  await conclave.pool.kill(leader ?? '');
  await (await conclave.fleet.submit(steps)).result();
  const failOverMs = performance.now() - killedAt;
  const what = `${tasks} suspended tasks`;
  return [
    findingOf({ measure: `memory of the leader for each of ${what}`, unit: 'bytes', ours: [bytes] }),
    findingOf({
      measure: `an idle leader of ${what}`,
      unit: 'cores',
      ours: [cores],
      target: { of: 'ours', is: 'at most', value: 0.25 },
    }),
    findingOf({
      measure: `leader of ${what} killed, until a new workflow has ended`,
      unit: 'ms',
      ours: [failOverMs],
      target: { of: 'ours', is: 'at most', value: 3_000 },
    }),
  ];
}

/** Submitting throws if the instances do not fit. The fleet must be new. */
export async function openInstancesOf(conclave: Conclave, instances: number): Promise<Finding[]> {
  const bytes = await fill(conclave, instances, (i) => reminder.task({}, { name: `reminder-${i}` }));
  const measure = `memory of the leader for each of ${instances} statecharts with 1 KB and a timer`;
  return [findingOf({ measure, unit: 'bytes', ours: [bytes] })];
}

/** Resolves when all are suspended, with the growth of the leader's memory per task. */
async function fill(conclave: Conclave, tasks: number, taskOf: (i: number) => TaskInput): Promise<number> {
  const { fleet } = conclave;
  const before = await conclave.leader();
  for (let submitted = 0; submitted < tasks; submitted += BATCH) {
    const length = Math.min(BATCH, tasks - submitted);
    await fleet.submitMany(Array.from({ length }, (_, i) => taskOf(submitted + i)));
  }
  for (;;) {
    const { suspended, failed } = (await fleet.status()).tasks.byStatus;
    if (failed > 0) throw new Error(`${failed} tasks failed instead of waiting`);
    if (suspended === tasks) break;
    await delay(POLL_MS);
  }
  const after = await conclave.leader();
  return (after.heapBytes + after.bufferBytes - before.heapBytes - before.bufferBytes) / tasks;
}
