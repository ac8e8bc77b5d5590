/** Requests to actors that are too many to stay resident: most have been idle for long when their next event comes. */
import { RESIDENT_MS } from '../../src/domain/workflows/cached-values.ts';
import { getOrMake } from '../../src/lib/get-or-make.ts';
import { callsWithin, type ActorKind, type DurableContestant, UNDER_WAY } from '../contestants/durable.ts';
import { besideReleases } from '../contestants/release.ts';
import {
  actorsOf,
  allOf,
  compare,
  medianOf,
  rateOf,
  type DurablePace,
  type DurableSides,
} from './durable-turns.ts';
import { atLeast, findingOf, type Finding, type Target } from './finding.ts';
import { Visits } from './visits.ts';

/** With these, an instance goes cold as soon as it is idle. */
export const coldSettings = { coldAfterMs: 1, warmBytes: 1 };

/** Twice the time for which an idle instance stays resident. A machine that comes round sooner needs more actors. */
const IDLE_SECONDS_MIN = (2 * RESIDENT_MS) / 1_000;

type Pace = DurablePace & { readonly actors: number };

interface Rate {
  /** The start of the measure's name. */
  readonly what: string;
  readonly order: 'inTurn' | 'atRandom';
  readonly besideRestate?: Target;
}

/** Creates the actors of all contestants. */
async function populate(sides: DurableSides, pace: Pace, kind: ActorKind) {
  const visits = new Map<DurableContestant, Visits>();
  const visitsOf = (side: DurableContestant): Visits =>
    getOrMake(visits, side, () => new Visits(actorsOf(side, kind), pace.actors));
  for (const side of allOf(sides)) await visitsOf(side).createAll();
  const rate = async ({ what, order, besideRestate }: Rate): Promise<readonly Finding[]> => {
    // Creating an actor runs other code than waking it.
    for (const side of allOf(sides)) await callsWithin(pace.warmMs, visitsOf(side)[order]);
    const findings = await compare(sides.ours, pace, {
      measure: `${what} ${order === 'inTurn' ? 'in turn' : 'in random order'}, ${UNDER_WAY} in flight`,
      unit: kind === 'methods' ? 'calls/s' : 'events/s',
      turn: (side) => rateOf(visitsOf(side)[order], { ms: pace.turnMs, each: 1 }),
      beside: [
        { rival: sides.restate, ...(besideRestate && { target: besideRestate }) },
        ...besideReleases(sides.releases),
      ],
    });
    for (const side of allOf(sides)) await actorsOf(side, kind).check();
    return findings;
  };
  return { visitsOf, rate };
}

export async function idleMachinesOf(sides: DurableSides, pace: Pace): Promise<Finding[]> {
  const { ours, releases, restate } = sides;
  const { visitsOf, rate } = await populate(sides, pace, 'small');
  const what = `requests to ${pace.actors} idle statecharts`;
  const inTurn = await rate({ what, order: 'inTurn', besideRestate: atLeast(1.2) });
  const alone = await compare(ours, pace, {
    measure: 'one request alone to an idle statechart, median',
    unit: 'ms',
    turn: (side) => medianOf(visitsOf(side).inTurn, Math.ceil(pace.tasksInTurn / 2)),
    beside: [restate, ...releases].map((rival) => ({ rival })),
  });
  const idle = findingOf({
    measure: 'shortest time between two requests to an idle statechart',
    unit: 's',
    ours: [visitsOf(ours).idleMsMin / 1_000],
    target: { of: 'ours', is: 'at least', value: IDLE_SECONDS_MIN },
  });
  return [...inTurn, ...alone, idle, ...(await rate({ what, order: 'atRandom', besideRestate: atLeast(1) }))];
}

export async function idleActorsOf(sides: DurableSides, pace: Pace): Promise<readonly Finding[]> {
  const { rate } = await populate(sides, pace, 'methods');
  return rate({ what: `calls to ${pace.actors} idle actors`, order: 'atRandom', besideRestate: atLeast(1) });
}

/** The fleets must have `coldSettings`. */
export async function coldInstancesOf(
  sides: DurableSides,
  pace: Pace,
  kind: 'small' | 'methods',
): Promise<readonly Finding[]> {
  const { rate } = await populate(sides, pace, kind);
  const what =
    kind === 'methods'
      ? `calls to ${pace.actors} cold actors`
      : `requests to ${pace.actors} cold statecharts`;
  return rate({ what, order: 'atRandom', besideRestate: atLeast(1) });
}
