/** Calls to actors: how many per second, how long one takes alone, and whether they cost more as an actor grows old. */
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import {
  callEach,
  INSTANCES,
  UNDER_WAY,
  type ActorKind,
  type DurableContestant,
} from '../contestants/durable.ts';
import { besideReleases } from '../contestants/release.ts';
import { cpuBesideReleases } from './cpu-time.ts';
import {
  actorsOf,
  allOf,
  compare,
  rateOf,
  warmCalls,
  type DurablePace,
  type DurableSides,
} from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { atLeast, atMost, findingOf, type Finding, type Target } from './finding.ts';
import { loneRequest } from './workflows.ts';

const EARLY_CALL = 100;
/** The cost of a call is the mean of this many, made one after another. */
const WINDOW = 2 * EARLY_CALL;

/** Temporal has only the rows of plain calls to many actors, because it limits the updates that one workflow may have in flight. */
export async function actorCallsOf(
  sides: DurableSides & { readonly temporal: DurableContestant | null },
  pace: DurablePace,
): Promise<Finding[]> {
  const { ours, releases, restate, temporal } = sides;
  const all = [...allOf(sides), temporal].filter((side) => side !== null);
  const findings: Finding[] = [];
  const addRate = async (calls: string, actors: number, kind: ActorKind, target?: Target): Promise<void> => {
    const found = await compare(ours, pace, {
      measure: `${calls} to ${actors === 1 ? 'one actor' : `${actors} actors`}, ${UNDER_WAY} in flight`,
      unit: 'calls/s',
      turn: (side) => rateOf((i) => callOf(side, kind)(i % actors), { ms: pace.turnMs, each: 1 }),
      beside: [
        { rival: restate, ...(target && { target }) },
        { rival: actors > 1 && kind === 'methods' ? temporal : null },
        ...besideReleases(releases),
      ],
    });
    findings.push(...found);
  };
  const addCost = async (call: string, kind: ActorKind): Promise<void> => {
    const measure = `${call} to one of ${INSTANCES} actors, CPU time of all processes`;
    findings.push(...(await cpuBesideReleases(sides, pace, measure, (side) => callOf(side, kind))));
  };
  for (const side of all) {
    await callEach(callOf(side));
    await warmCalls(callOf(side), pace);
  }
  await addRate('calls', INSTANCES, 'methods', atLeast(2.2));
  await addCost('a call', 'methods');
  await addRate('calls', 1, 'methods', atLeast(10));
  const alone = await compare(ours, pace, {
    ...loneRequest(pace, 'methods'),
    measure: 'one call alone, median',
    beside: [{ rival: restate, target: atMost(0.7) }, ...[temporal, ...releases].map((rival) => ({ rival }))],
  });
  findings.push(...alone);
  // These come last, because their keys stay in the fleet's state.
  await addRate('keyed calls', INSTANCES, 'keyed methods');
  await addCost('a keyed call', 'keyed methods');
  for (const side of all) await actorsOf(side, 'methods').check();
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

function callOf(side: DurableContestant, kind: ActorKind = 'methods'): (actor: number) => Promise<void> {
  return actorsOf(side, kind).request;
}
