/** Steps of workflows and events of statecharts: how many per second, and how long one takes alone. */
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import {
  callsWithin,
  CONTEXT_BYTES,
  INSTANCES,
  STEPS,
  UNDER_WAY,
  type Actors,
  type ActorSize,
  type DurableContestant,
} from '../contestants/durable.ts';
import { BESIDE_RELEASE } from '../contestants/release.ts';
import { inTurns, quantile } from './figures.ts';
import { atLeast, findingOf, type Finding, type Target } from './finding.ts';
import type { LatencyOptions } from './latency.ts';
import { withReasons } from './reasons.ts';
import type { Pace } from './throughput.ts';

export interface DurableSides {
  readonly ours: DurableConclave;
  /** The previous release of Conclave. */
  readonly release: DurableContestant | null;
  readonly restate: DurableContestant | null;
  readonly dbos: DurableContestant | null;
}

export type DurablePace = Pace & LatencyOptions & { readonly warmMs: number };

interface Comparison {
  readonly measure: string;
  readonly unit: string;
  /** One turn of a contestant: its figure, and how many workflows or events that took. */
  readonly turn: (side: DurableContestant) => Promise<Turn>;
  readonly beside: readonly { readonly rival: DurableContestant | null; readonly target?: Target }[];
}

interface Turn {
  readonly value: number;
  readonly calls: number;
}

type Call = (instance: number) => Promise<void>;

const noSlower: Target = { of: 'ratio', is: 'at most', value: 1 };

export async function workflowsOf(
  { ours, release, restate, dbos }: DurableSides,
  pace: DurablePace,
): Promise<Finding[]> {
  for (const side of [ours, release, restate, dbos])
    if (side !== null) await callsWithin(pace.warmMs, () => side.workflow());
  const many = await compare(ours, pace, {
    measure: `workflows of ${STEPS} steps, ${UNDER_WAY} under way`,
    unit: 'steps/s',
    turn: (side) => rateOf(() => side.workflow(), { ms: pace.turnMs, each: STEPS }),
    beside: [
      { rival: restate, target: atLeast(3) },
      { rival: dbos, target: atLeast(10) },
      { rival: release, target: BESIDE_RELEASE },
    ],
  });
  const alone = await compare(ours, pace, {
    measure: 'one such workflow alone, median',
    unit: 'ms',
    turn: (side) => medianOf(() => side.workflow(), Math.ceil(pace.tasksInTurn / STEPS)),
    beside: [{ rival: restate, target: noSlower }, { rival: dbos }, { rival: release }],
  });
  return [...many, ...alone];
}

export async function eventsOf(
  { ours, release, restate }: DurableSides,
  size: ActorSize,
  pace: DurablePace,
): Promise<Finding[]> {
  const sides = [ours, release, restate].filter((side) => side !== null);
  const actorsOf = ({ name, actors }: DurableContestant): Actors => {
    if (actors === null) throw new Error(`${name} has no actors`);
    return actors[size];
  };
  const sendOf =
    (side: DurableContestant): Call =>
    (instance) =>
      actorsOf(side).send(instance);
  const requestOf =
    (side: DurableContestant): Call =>
    (instance) =>
      actorsOf(side).request(instance);
  for (const side of sides) await callsWithin(pace.warmMs, sendOf(side));
  const context = size === 'small' ? '' : ` with ${CONTEXT_BYTES[size] / 1_000} KB of context`;
  const findings = [
    ...(await compare(ours, pace, {
      measure: `events to ${INSTANCES} statecharts${context}, ${UNDER_WAY} under way`,
      unit: 'events/s',
      turn: (side) => rateOf(sendOf(side), { ms: pace.turnMs, each: 1 }),
      beside: [
        { rival: restate, target: atLeast(size === 'small' ? 4 : 3) },
        { rival: release, target: BESIDE_RELEASE },
      ],
    })),
  ];
  if (size === 'small') {
    await callsWithin(pace.warmMs / 3, requestOf(ours));
    const alone = await compare(ours, pace, {
      measure: 'one event alone, as a request, median',
      unit: 'ms',
      turn: (side) => medianOf(requestOf(side), Math.ceil(pace.tasksInTurn / 2)),
      beside: [{ rival: restate, target: { ...noSlower, value: 0.7 } }, { rival: release }],
    });
    findings.push(...alone);
  }
  for (const side of sides) await actorsOf(side).check();
  return findings;
}

async function rateOf(
  call: Call,
  { ms, each }: { readonly ms: number; readonly each: number },
): Promise<Turn> {
  const startedAt = performance.now();
  const calls = await callsWithin(ms, call);
  return { value: (each * calls * 1_000) / (performance.now() - startedAt), calls };
}

async function medianOf(call: Call, calls: number): Promise<Turn> {
  const times: number[] = [];
  for (let i = 0; i < calls; i += 1) {
    const startedAt = performance.now();
    await call(i % INSTANCES);
    times.push(performance.now() - startedAt);
  }
  return { value: quantile(times, 0.5), calls };
}

async function compare(
  ours: DurableConclave,
  { rounds }: Pace,
  { measure, unit, turn, beside }: Comparison,
): Promise<readonly Finding[]> {
  const rivals = beside.flatMap(({ rival, target }) => (rival === null ? [] : [{ rival, target }]));
  const sides = [ours, ...rivals.map(({ rival }) => rival)];
  const turns = await inTurns(rounds, new Map(sides.map((side) => [side.name, () => turn(side)])));
  const valuesOf = (name: string): number[] => (turns.get(name) ?? []).map(({ value }) => value);
  const measured = { measure, unit, ours: valuesOf(ours.name) };
  const findings = rivals.map(({ rival: { name }, target }) =>
    findingOf({ ...measured, rival: { name, values: valuesOf(name) }, target }),
  );
  if (findings.length === 0) return [findingOf(measured)];
  return withReasons(findings, ours, async () => (await turn(ours)).calls);
}
