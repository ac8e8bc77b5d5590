/** Measures systems that run workflows and actors in turns, and makes a row for each rival. */
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { callsWithin, type Actors, type ActorKind, type DurableContestant } from '../contestants/durable.ts';
import { inTurns, quantile } from './figures.ts';
import { findingOf, type Finding, type Target } from './finding.ts';
import type { LatencyOptions } from './latency.ts';
import { withReasons } from './reasons.ts';
import type { Pace } from './throughput.ts';

export interface DurableSides {
  readonly ours: DurableConclave;
  /** The previous release of Conclave, or nothing if it is not selected. */
  readonly releases: readonly DurableConclave[];
  readonly restate: DurableContestant | null;
}

export type DurablePace = Pace & LatencyOptions & { readonly warmMs: number };

/** What a row measures. */
export interface DurableLoad {
  readonly measure: string;
  readonly unit: string;
  readonly turn: (side: DurableContestant) => Promise<Turn>;
}

interface Comparison extends DurableLoad {
  readonly beside: readonly {
    readonly rival: DurableContestant | null;
    readonly target?: Target | undefined;
  }[];
}

/** One turn of a contestant: its figure, and how many workflows or events that took. */
interface Turn {
  readonly value: number;
  readonly calls: number;
}

type Call = (instance: number) => Promise<void>;

export function allOf({ ours, releases, restate }: DurableSides): DurableContestant[] {
  return [ours, ...releases, restate].filter((side) => side !== null);
}

export function actorsOf({ name, actors }: DurableContestant, kind: ActorKind = 'small'): Actors {
  const found = actors[kind];
  if (found === undefined) throw new Error(`${name} has no actors of the kind ${kind}`);
  return found;
}

/** A call to an actor runs far more code than a plain task, and a fleet on two cores needs three times as long to optimise it. */
export async function warmCalls(call: Call, { warmMs }: DurablePace): Promise<void> {
  await callsWithin(3 * warmMs, call);
}

export async function rateOf(
  call: Call,
  { ms, each }: { readonly ms: number; readonly each: number },
): Promise<Turn> {
  const startedAt = performance.now();
  const calls = await callsWithin(ms, call);
  return { value: (each * calls * 1_000) / (performance.now() - startedAt), calls };
}

export async function medianOf(call: Call, calls: number): Promise<Turn> {
  const times: number[] = [];
  for (let i = 0; i < calls; i += 1) {
    const startedAt = performance.now();
    await call(i);
    times.push(performance.now() - startedAt);
  }
  return { value: quantile(times, 0.5), calls };
}

export async function compare(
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
