/** Requests to actors that are too many to stay resident: each has been idle for long when its next event comes. */
import { RESIDENT_MS } from '../../src/domain/workflows/cached-values.ts';
import { getOrMake } from '../../src/lib/get-or-make.ts';
import { UNDER_WAY, type DurableContestant } from '../contestants/durable.ts';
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
import { findingOf, type Finding } from './finding.ts';

/** Twice the time for which an idle instance stays resident. A machine that comes round sooner needs more actors. */
const IDLE_SECONDS_MIN = (2 * RESIDENT_MS) / 1_000;

/** Visits the actors of one contestant round-robin, and goes on in each turn where the last one ended. */
class RoundRobin {
  /** The shortest time for which any actor was idle between two events. */
  idleMsMin = Infinity;
  readonly #side: DurableContestant;
  /** The actors in the order of their visits, with the time of their last answer. One is added again only when it has answered. */
  readonly #queue: { readonly instance: number; readonly answeredAt: number }[];
  #next = 0;

  constructor(side: DurableContestant, actors: number) {
    this.#side = side;
    this.#queue = Array.from({ length: actors }, (_, instance) => ({ instance, answeredAt: -Infinity }));
  }

  /** Gives each actor its first event, which creates it. */
  async createAll(): Promise<void> {
    const actors = this.#queue.length;
    const loop = async (): Promise<void> => {
      while (this.#next < actors) await this.visit();
    };
    await Promise.all(Array.from({ length: UNDER_WAY }, loop));
  }

  readonly visit = async (): Promise<void> => {
    const actor = this.#queue[this.#next++];
    if (actor === undefined) throw new Error('there are fewer actors than requests under way');
    this.idleMsMin = Math.min(this.idleMsMin, performance.now() - actor.answeredAt);
    await actorsOf(this.#side).request(actor.instance);
    this.#queue.push({ instance: actor.instance, answeredAt: performance.now() });
  };
}

export async function manyActorsOf(
  sides: DurableSides,
  pace: DurablePace & { readonly actors: number },
): Promise<Finding[]> {
  const { ours, releases, restate } = sides;
  const { actors, turnMs, tasksInTurn } = pace;
  const rounds = new Map<DurableContestant, RoundRobin>();
  const roundOf = (side: DurableContestant): RoundRobin =>
    getOrMake(rounds, side, () => new RoundRobin(side, actors));
  for (const side of allOf(sides)) await roundOf(side).createAll();
  const many = await compare(ours, pace, {
    measure: `requests to ${actors} idle statecharts in turn, ${UNDER_WAY} under way`,
    unit: 'events/s',
    turn: (side) => rateOf(roundOf(side).visit, { ms: turnMs, each: 1 }),
    beside: [{ rival: restate }, ...besideReleases(releases)],
  });
  const alone = await compare(ours, pace, {
    measure: 'one request alone to such a statechart, median',
    unit: 'ms',
    turn: (side) => medianOf(roundOf(side).visit, Math.ceil(tasksInTurn / 2)),
    beside: [restate, ...releases].map((rival) => ({ rival })),
  });
  for (const side of allOf(sides)) await actorsOf(side).check();
  const idle = findingOf({
    measure: 'shortest time between two requests to such a statechart',
    unit: 's',
    ours: [roundOf(ours).idleMsMin / 1_000],
    target: { of: 'ours', is: 'at least', value: IDLE_SECONDS_MIN },
  });
  return [...many, ...alone, idle];
}
