/** Estimates how many daemons of some agents would start elsewhere after a drain. It counts the slots that are free now, and no limits. */
import { isPresent, type FleetState, type Member, type Task } from '../../../domain/base/state.ts';
import { pauseOfTask } from '../../../domain/pauses/pauses.ts';
import type { FailingAgent } from '../../../domain/placement/choice/failing/failing-agent.ts';
import {
  abilityOf,
  presentAbilities,
  type Announcements,
} from '../../../domain/placement/eligibility/ability.ts';
import { withPreferences } from '../../../domain/placement/eligibility/preferences.ts';
import { requirementOf, signatureOf } from '../../../domain/placement/eligibility/requirement.ts';
import { canTake } from '../../../domain/placement/eligibility/rules.ts';
import { FORECAST_LISTED_MAX, type DrainForecast } from '../../../wire/views/drain-forecast.ts';
import { freeFor, poolOf } from '../../../domain/base/slots.ts';
import { handlesType } from '../../../domain/divergence/apply-divergence.ts';

interface ForecastFacts extends Announcements {
  readonly isAlive: (member: Member) => boolean;
  readonly failingAgents: readonly FailingAgent[];
}

export function drainForecast(
  state: FleetState,
  drained: ReadonlySet<string>,
  facts: ForecastFacts,
): DrainForecast {
  const members = [...state.members.values()];
  const daemons = members
    .filter((member) => drained.has(member.id) && isPresent(member))
    .flatMap(({ held }) => [...held].flatMap((id) => state.tasks.peek(id) ?? []))
    .filter(({ daemon, status }) => daemon !== undefined && status !== 'cancelling');
  const restarting = daemons.filter(({ spec }) => pauseOfTask(state, spec) === undefined);
  const others = members.filter((member) => !drained.has(member.id) && facts.isAlive(member));
  const handled = members.flatMap((member) =>
    drained.has(member.id) && isPresent(member) ? member.profile.handles : [],
  );
  const remaining = others.filter(({ profile }) => profile.retired !== true);
  return {
    unhandledTypes: [...new Set(handled)]
      .filter((type) => !remaining.some((each) => handlesType(each, type)))
      .sort()
      .slice(0, FORECAST_LISTED_MAX),
    total: daemons.length,
    withoutSlot: countWithoutSlot(candidatesFor(restarting, { state, others, facts })),
    paused: daemons.length - restarting.length,
    daemons: daemons
      .slice(0, FORECAST_LISTED_MAX)
      .map(({ spec: { id, type, target, options } }) => ({ id, type, name: options?.name ?? target })),
  };
}

interface Candidates {
  readonly type: string;
  readonly agents: readonly Member[];
}

/** For each daemon, the agents that could take it. */
function candidatesFor(
  daemons: readonly Task[],
  {
    state,
    others,
    facts,
  }: { readonly state: FleetState; readonly others: readonly Member[]; readonly facts: ForecastFacts },
): Candidates[] {
  const abilities = presentAbilities(state, facts);
  const known = new Map<string, Member[]>();
  return daemons.map((task) => {
    const requirement = withPreferences(state, requirementOf(task), () => abilities);
    const isExcluded = ({ id }: Member): boolean =>
      facts.failingAgents.some(
        (each) => each.isExcluded && each.agent === id && each.type === requirement.type,
      );
    const agents = known.getOrInsertComputed(signatureOf(requirement), () =>
      others.filter(
        (member) =>
          (requirement.agent ?? member.id) === member.id &&
          canTake(abilityOf(member, facts), requirement) &&
          !isExcluded(member),
      ),
    );
    return { type: requirement.type, agents };
  });
}

/** The daemons with the fewest candidates choose first, so that no other takes the only slot that one could have. */
function countWithoutSlot(candidates: readonly Candidates[]): number {
  const taken = new Map<string, number>();
  let withoutSlot = 0;
  for (const { type, agents } of candidates.toSorted((a, b) => a.agents.length - b.agents.length)) {
    const keyOf = ({ id, profile }: Member): string => `${id} ${poolOf(profile, type)}`;
    const agent = agents.find((each) => (taken.get(keyOf(each)) ?? 0) < freeFor(each, type));
    if (agent === undefined) withoutSlot += 1;
    else taken.set(keyOf(agent), (taken.get(keyOf(agent)) ?? 0) + 1);
  }
  return withoutSlot;
}
