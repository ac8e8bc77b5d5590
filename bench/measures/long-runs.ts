/** A workflow with many waits, and one with many children: beside Restate, and beside a smaller one, since the cost must not be its square. */
import type { DurableContestant } from '../contestants/durable.ts';
import { compare, type DurablePace, type DurableSides } from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { atMost, findingOf, type Finding } from './finding.ts';

/** `turns` is the usual number of waits or children. */
type Pace = DurablePace & { readonly turns: number };

interface Pair {
  readonly measure: string;
  readonly ours: () => Promise<void>;
  readonly beside: { readonly name: string; readonly run: () => Promise<void> };
  /** How many times as long as the other it may take. */
  readonly most: number;
}

export async function longWorkflowOf(sides: DurableSides, pace: Pace): Promise<Finding[]> {
  const { ours } = sides;
  const [few, many] = [Math.ceil(pace.turns / 5), 10 * Math.ceil(pace.turns / 5)];
  const measure = (waits: number): string => `a workflow with ${waits} steps and as many waits of 1 ms`;
  return [
    ...(await besideRestate(sides, pace, measure(pace.turns), (side) => side.longWorkflow?.(pace.turns))),
    await besideItself(pace, {
      measure: measure(many),
      ours: () => ours.longWorkflow(many),
      beside: { name: `${few} of each`, run: () => ours.longWorkflow(few) },
      most: 12,
    }),
  ];
}

export async function fanOutOf(sides: DurableSides, pace: Pace): Promise<Finding[]> {
  const { ours } = sides;
  const measure = (calls: number): string => `Promise.all of ${calls} calls`;
  const findings = [
    ...(await besideRestate(sides, pace, measure(pace.turns), (side) => side.fanOut?.(pace.turns))),
  ];
  for (const calls of [pace.turns, 9 * pace.turns])
    findings.push(
      await besideItself(pace, {
        measure: measure(calls),
        ours: () => ours.fanOut(calls),
        beside: { name: 'one call with a list', run: () => ours.fanOut(calls, { isList: true }) },
        most: 2,
      }),
    );
  return findings;
}

async function besideRestate(
  { ours, restate, releases }: DurableSides,
  pace: Pace,
  measure: string,
  run: (side: DurableContestant) => Promise<void> | undefined,
): Promise<readonly Finding[]> {
  const turn = async (side: DurableContestant) => ({ value: await msOf(() => run(side)), calls: 1 });
  for (const side of [ours, restate, ...releases]) if (side !== null) await run(side);
  return compare(ours, pace, {
    measure,
    unit: 'ms',
    turn,
    beside: [{ rival: restate, target: atMost(0.5) }, ...releases.map((rival) => ({ rival }))],
  });
}

async function besideItself({ rounds }: Pace, { measure, ours, beside, most }: Pair): Promise<Finding> {
  const runs = new Map([
    ['ours', ours],
    [beside.name, beside.run],
  ]);
  const times = await inTurns(rounds, new Map(Array.from(runs, ([name, run]) => [name, () => msOf(run)])));
  const rival = { name: beside.name, values: times.get(beside.name) ?? [] };
  return findingOf({ measure, unit: 'ms', ours: times.get('ours') ?? [], rival, target: atMost(most) });
}

async function msOf(run: () => Promise<void> | undefined): Promise<number> {
  const startedAt = performance.now();
  await run();
  return performance.now() - startedAt;
}
