/** Calls to actors: how many per second, how long one takes alone, and whether they cost more as an actor grows old. */
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { callsWithin, INSTANCES, UNDER_WAY, type DurableContestant } from '../contestants/durable.ts';
import {
  actorsOf,
  allOf,
  compare,
  rateOf,
  type DurableLoad,
  type DurablePace,
  type DurableSides,
} from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { atLeast, atMost, findingOf, type Finding, type Target } from './finding.ts';
import { loneRequest } from './workflows.ts';

const EARLY_CALL = 100;
/** The cost of a call is the mean of this many, made one after another. */
const WINDOW = 2 * EARLY_CALL;

export async function actorCallsOf(sides: DurableSides, pace: DurablePace): Promise<Finding[]> {
  const callsTo = (actors: number): DurableLoad => ({
    measure: `calls to ${actors === 1 ? 'one actor' : `${actors} actors`}, ${UNDER_WAY} under way`,
    unit: 'calls/s',
    turn: (side) => rateOf((i) => callOf(side)(i % actors), { ms: pace.turnMs, each: 1 }),
  });
  const loads: readonly (readonly [DurableLoad, Target])[] = [
    [callsTo(INSTANCES), atLeast(3)],
    [callsTo(1), atLeast(10)],
    [{ ...loneRequest(pace, 'methods'), measure: 'one call alone, median' }, atMost(0.7)],
  ];
  for (const side of allOf(sides)) await callsWithin(pace.warmMs, callOf(side));
  const findings: Finding[] = [];
  for (const [load, target] of loads)
    findings.push(
      ...(await compare(sides.ours, pace, { ...load, beside: [{ rival: sides.restate, target }] })),
    );
  for (const side of allOf(sides)) await actorsOf(side, 'methods').check();
  return findings;
}

/** Compares one old actor with new ones, in turns. The fleet must have one agent, because a call costs less on the leader than elsewhere. */
export async function lateCallOf(
  ours: DurableConclave,
  { rounds, lateCall }: { readonly rounds: number; readonly lateCall: number },
): Promise<Finding[]> {
  const call = callOf(ours);
  for (let made = 0; made < lateCall; made += UNDER_WAY)
    await Promise.all(Array.from({ length: UNDER_WAY }, () => call(0)));
  const costOf = async (actor: number): Promise<number> => {
    // The first call creates the actor, or makes it resident again.
    await call(actor);
    const before = await ours.costs();
    for (let i = 0; i < WINDOW; i += 1) await call(actor);
    return ((await ours.costs()).leader - before.leader) / WINDOW;
  };
  // The calls so far came in batches, so the code for a lone one is not warm yet.
  for (let i = 0; i < 2 * rounds; i += 1) await costOf(0);
  let newest = 0;
  const costs = await inTurns(
    rounds,
    new Map([
      ['late', () => costOf(0)],
      ['early', () => costOf((newest += 1))],
    ]),
  );
  await actorsOf(ours, 'methods').check();
  return [
    findingOf({
      measure: `call ${lateCall} to one actor, CPU time of the agent`,
      unit: 'ms',
      ours: costs.get('late') ?? [],
      rival: { name: `call ${EARLY_CALL}`, values: costs.get('early') ?? [] },
      target: atMost(1.2),
    }),
  ];
}

function callOf(side: DurableContestant): (actor: number) => Promise<void> {
  return actorsOf(side, 'methods').request;
}
