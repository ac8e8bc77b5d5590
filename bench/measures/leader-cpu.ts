/** What bounds a fleet on many machines: the CPU time that each kind of operation costs a leader that runs no handlers. */
import { randomUUID } from 'node:crypto';
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { callEach, STEPS, UNDER_WAY, type ActorKind } from '../contestants/durable.ts';
import { cpuTimesOf, type Work } from './cpu-time.ts';
import { actorsOf, type DurablePace } from './durable-turns.ts';
import { atMost, findingOf, type Finding } from './finding.ts';
import { withReasons } from './reasons.ts';

export const MANY_CLIENTS = 50;
export const MANY_AGENTS = 20;
const BATCH = 100;
const BATCHES_UNDER_WAY = 8;
/** Tasks cost so little that a turn needs several waves of batches. */
const WAVES = 3;

export async function leaderCpuOf(ours: DurableConclave, pace: DurablePace): Promise<Finding[]> {
  const batch = Array.from({ length: BATCH }, () => null);
  const inBatches = async (): Promise<number> => {
    const loop = async (): Promise<void> => {
      for (let i = 0; i < WAVES; i += 1) await ours.work(batch);
    };
    await Promise.all(Array.from({ length: BATCHES_UNDER_WAY }, loop));
    return BATCHES_UNDER_WAY * WAVES * BATCH;
  };
  const inWorkflows = async (): Promise<number> => {
    await Promise.all(Array.from({ length: UNDER_WAY }, () => ours.workflow()));
    return UNDER_WAY * STEPS;
  };
  const submitKeyed = async (): Promise<unknown> =>
    (await ours.fleet.submit({ type: 'work', idempotencyKey: randomUUID() })).result();
  // The keyed operations come last, because their keys stay in the fleet's state.
  const turns = {
    [`a task in a batch of ${BATCH}`]: inBatches,
    'a task by itself': () => callEach(() => ours.work([null])),
    [`a step of a workflow of ${STEPS}`]: inWorkflows,
    'a request to a statechart': callsOf(ours, 'small').turn,
    'a call to an actor': callsOf(ours, 'methods').turn,
    'a task with an idempotency key': () => callEach(submitKeyed),
    'a call with an idempotency key': callsOf(ours, 'keyed methods').turn,
  };
  const findings: Finding[] = [];
  for (const [operation, turn] of Object.entries(turns)) {
    await warmUp(turn, pace.warmMs / 3);
    const [times = []] = await cpuTimesOf([{ side: ours, turn }], pace);
    findings.push(findingOf({ ...measureOf(operation), ours: times.map(({ leader }) => leader) }));
  }
  for (const kind of ['small', 'methods'] as const) await actorsOf(ours, kind).check();
  return findings;
}

/** Both fleets have the same calls in flight. Each of many clients and agents has few of them, so its messages carry fewer. */
export async function manyClientsOf(
  { few, many }: Readonly<Record<'few' | 'many', DurableConclave>>,
  pace: DurablePace,
): Promise<readonly Finding[]> {
  const works = [callsOf(many, 'methods'), callsOf(few, 'methods')] as const;
  for (const { turn } of works) await warmUp(turn, pace.warmMs);
  const times = await cpuTimesOf(works, pace);
  const [ofMany = [], ofFew = []] = times.map((rounds) => rounds.map(({ leader }) => leader));
  for (const side of [few, many]) await actorsOf(side, 'methods').check();
  const finding = findingOf({
    ...measureOf(`a call to an actor, with ${MANY_CLIENTS} clients and ${MANY_AGENTS} agents`),
    ours: ofMany,
    rival: { name: 'Conclave with one client', values: ofFew },
    target: atMost(2),
  });
  return withReasons([finding], many, works[0].turn);
}

function measureOf(operation: string): { readonly measure: string; readonly unit: string } {
  return { measure: `${operation}, CPU time of the leader`, unit: 'µs' };
}

function callsOf(side: DurableConclave, kind: ActorKind): Work {
  return { side, turn: () => callEach(actorsOf(side, kind).request) };
}

async function warmUp(turn: Work['turn'], ms: number): Promise<void> {
  const until = performance.now() + ms;
  while (performance.now() < until) await turn();
}
