/** What waiting costs in the default settings: the leader's memory, its processor time when idle, and a fail-over. */
import type { TaskInput } from 'conclave';
import { setTimeout as delay } from 'node:timers/promises';
import { RESIDENT_MS } from '../../src/domain/workflows/cached-values.ts';
import type { Conclave } from '../contestants/conclave.ts';
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { COST_BESIDE_RELEASE } from '../contestants/release.ts';
import type { DurableSides } from './durable-turns.ts';
import { findingOf, type Finding } from './finding.ts';
import type { Pace } from './throughput.ts';

const BATCH = 500;
const POLL_MS = 50;

type Fleets = Pick<DurableSides, 'ours' | 'releases'>;

/** Submitting throws if the tasks do not fit. The fleet must be new, and has lost its leader afterwards. */
export async function suspendedOf(fleets: Fleets, tasks: number, { turnMs }: Pace): Promise<Finding[]> {
  const conclave = fleets.ours;
  const what = `${tasks} suspended tasks`;
  const memory = await memoryOf(fleets, what, (side) =>
    fill(side, tasks, () => side.types.sleeper.task(null)),
  );
  const before = await conclave.costs();
  const idleSince = performance.now();
  await delay(5 * turnMs);
  const cores = ((await conclave.costs()).leader - before.leader) / (performance.now() - idleSince);
  const { leader } = await conclave.fleet.status();
  const killedAt = performance.now();
  await conclave.pool.kill(leader ?? '');
  await conclave.workflow();
  const failOverMs = performance.now() - killedAt;
  return [
    ...memory,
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
export function openInstancesOf(fleets: Fleets, instances: number): Promise<Finding[]> {
  return memoryOf(fleets, `${instances} statecharts with 1 KB and a timer`, (side) =>
    fill(side, instances, (i) => side.types.reminder.task({}, { name: `reminder-${i}` })),
  );
}

async function memoryOf(
  { ours, releases }: Fleets,
  what: string,
  bytesOf: (side: DurableConclave) => Promise<number>,
): Promise<Finding[]> {
  const measured = {
    measure: `memory of the leader for each of ${what}`,
    unit: 'bytes',
    ours: [await bytesOf(ours)],
  };
  const findings: Finding[] = [];
  for (const release of releases) {
    const rival = { name: release.name, values: [await bytesOf(release)] };
    findings.push(findingOf({ ...measured, rival, target: COST_BESIDE_RELEASE }));
  }
  return findings.length === 0 ? [findingOf(measured)] : findings;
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
  // Until then an instance is not idle: its agent, which may be the leader, keeps it resident.
  await delay(2 * RESIDENT_MS);
  const after = await conclave.leader();
  return (after.heapBytes + after.bufferBytes - before.heapBytes - before.bufferBytes) / tasks;
}
