/** Steps of workflows and requests to statecharts: how many per second, and how long one takes alone. */
import {
  callsWithin,
  CONTEXT_BYTES,
  INSTANCES,
  STEPS,
  UNDER_WAY,
  type ActorKind,
  type ActorSize,
  type DurableContestant,
} from '../contestants/durable.ts';
import { besideReleases } from '../contestants/release.ts';
import {
  actorsOf,
  allOf,
  compare,
  medianOf,
  rateOf,
  warmCalls,
  type DurableLoad,
  type DurablePace,
  type DurableSides,
} from './durable-turns.ts';
import { atLeast, atMost, type Finding } from './finding.ts';

/** Lone requests go to so few actors that each stays resident, and to enough that not all are on the leader. */
const BUSY_INSTANCES = 20;

function manyWorkflows({ turnMs }: Pick<DurablePace, 'turnMs'>): DurableLoad {
  return {
    measure: `workflows of ${STEPS} steps, ${UNDER_WAY} in flight`,
    unit: 'steps/s',
    turn: (side) => rateOf(() => side.workflow(), { ms: turnMs, each: STEPS }),
  };
}

function manyRequests({ turnMs }: Pick<DurablePace, 'turnMs'>, size: ActorSize = 'small'): DurableLoad {
  const context = size === 'small' ? '' : ` with ${CONTEXT_BYTES[size] / 1_000} KB of context`;
  return {
    measure: `requests to ${INSTANCES} statecharts${context}, ${UNDER_WAY} in flight`,
    unit: 'events/s',
    turn: (side) => rateOf(actorsOf(side, size).request, { ms: turnMs, each: 1 }),
  };
}

export function loneWorkflow({ tasksInTurn }: DurablePace): DurableLoad {
  return {
    measure: 'one five-step workflow alone, median',
    unit: 'ms',
    turn: (side) => medianOf(() => side.workflow(), Math.ceil(tasksInTurn / STEPS)),
  };
}

export function loneRequest({ tasksInTurn }: DurablePace, kind: ActorKind = 'small'): DurableLoad {
  return {
    measure: 'one event alone, as a request, median',
    unit: 'ms',
    turn: (side) =>
      medianOf((i) => actorsOf(side, kind).request(i % BUSY_INSTANCES), Math.ceil(tasksInTurn / 2)),
  };
}

/** Runs workflows and requests for `warmMs` each. */
export async function warmUp(side: DurableContestant, { warmMs }: DurablePace): Promise<void> {
  for (const load of [manyWorkflows, manyRequests]) await load({ turnMs: warmMs }).turn(side);
}

export async function workflowsOf(
  {
    ours,
    releases,
    restate,
    dbos,
    others,
  }: DurableSides & {
    readonly dbos: DurableContestant | null;
    /** Rivals without a target. */
    readonly others: readonly DurableContestant[];
  },
  pace: DurablePace & { readonly endedRuns: number },
): Promise<Finding[]> {
  for (const side of [restate, dbos, ...others])
    if (side !== null) await callsWithin(pace.warmMs, () => side.workflow());
  // A young fleet does not yet pay for compressing its ended runs, or for moving them out.
  for (const side of [ours, ...releases]) {
    let ended = await callsWithin(pace.warmMs, () => side.workflow());
    while (ended < pace.endedRuns) ended += await callsWithin(pace.turnMs, () => side.workflow());
  }
  const many = await compare(ours, pace, {
    ...manyWorkflows(pace),
    beside: [
      { rival: restate, target: atLeast(3.5) },
      { rival: dbos, target: atLeast(10) },
      ...others.map((rival) => ({ rival })),
      ...besideReleases(releases),
    ],
  });
  const alone = await compare(ours, pace, {
    ...loneWorkflow(pace),
    beside: [
      { rival: restate, target: atMost(1) },
      ...[dbos, ...others, ...releases].map((rival) => ({ rival })),
    ],
  });
  return [...many, ...alone];
}

export async function eventsOf(sides: DurableSides, size: ActorSize, pace: DurablePace): Promise<Finding[]> {
  const { ours, releases, restate } = sides;
  for (const side of allOf(sides)) await warmCalls(actorsOf(side, size).request, pace);
  const many = await compare(ours, pace, {
    ...manyRequests(pace, size),
    beside: [{ rival: restate, target: atLeast(3) }, ...besideReleases(releases)],
  });
  const beside = [{ rival: restate, target: atMost(0.7) }, ...releases.map((rival) => ({ rival }))];
  const alone = size === 'small' ? await compare(ours, pace, { ...loneRequest(pace), beside }) : [];
  for (const side of allOf(sides)) await actorsOf(side, size).check();
  return [...many, ...alone];
}

/** For contestants that each run on three servers. */
export async function replicatedOf(sides: DurableSides, pace: DurablePace): Promise<Finding[]> {
  for (const side of allOf(sides)) await warmUp(side, pace);
  const findings: Finding[] = [];
  for (const load of [manyWorkflows(pace), manyRequests(pace), loneWorkflow(pace), loneRequest(pace)]) {
    const measure = `${load.measure}, on three replicas`;
    findings.push(
      ...(await compare(sides.ours, pace, { ...load, measure, beside: [{ rival: sides.restate }] })),
    );
  }
  for (const side of allOf(sides)) await actorsOf(side).check();
  return findings;
}
