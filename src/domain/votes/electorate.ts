/** Which agents vote in a proposal without a panel, and how a vote that has opened without any gets them. */
import type { DecisionContext } from '../base/decision.ts';
import type { AgentId, ProposalId, TaskId } from '../base/ids.ts';
import type { ProposalSpec, Voter } from '../base/proposal.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState, Member } from '../base/state.ts';
import { NO_VOTE } from '../formats/agent-features.ts';
import type { ProposalRequest } from './proposal-request.ts';
import { weightOf } from './quorum.ts';

/** The agents of a deployment join one by one, and the first must not decide alone. */
export const JOINING_MS = 30_000;
/** How long a vote waits for the first heartbeats, which say who has no vote function. */
const UNHEARD_MS = 5_000;
const UNHEARD_REVIEW_MS = 250;

function aliveIn({ members }: FleetState): Member[] {
  return [...members.values()].filter(({ status }) => status === 'alive');
}

/** An agent that does not say otherwise is a voter. */
export function isVoter({ featuresOf }: DecisionContext, member: Member): boolean {
  return member.profile.ceded?.votes !== true && featuresOf?.(member)?.includes(NO_VOTE) !== true;
}

function votingMembers(context: DecisionContext): Member[] {
  return aliveIn(context.state).filter((member) => isVoter(context, member));
}

function hasUnheardMember({ state, featuresOf }: DecisionContext): boolean {
  return aliveIn(state).some((member) => featuresOf?.(member) === null);
}

function weighted(
  context: DecisionContext,
  members: readonly Member[],
  weighting: ProposalSpec['weighting'],
): Voter[] {
  return members.map(({ id, profile }) => voterOf(context, id, profile.priority, weighting));
}

export function voterOf(
  context: DecisionContext,
  id: AgentId,
  priority: number,
  weighting: ProposalSpec['weighting'],
): Voter {
  return { id, weight: weightOf(weighting, { health: context.healthOf(id), priority }) };
}

/** Whether it is an approval or an `ask`. A client's proposal has too little time to wait for anybody. */
export function isOfTask({ task, asker }: Pick<ProposalSpec, 'task' | 'asker'>): boolean {
  return task !== null || asker !== undefined;
}

/** These voters, and the places that are kept for others. */
function withKeptPlaces(
  context: DecisionContext,
  voters: readonly Voter[],
  weighting: ProposalSpec['weighting'],
): Voter[] {
  const ids = new Set(voters.map(({ id }) => id));
  const kept = [...context.state.keptPlaces.values()]
    .filter(({ id }) => !ids.has(id))
    .map(({ id, priority }): Voter => ({ ...voterOf(context, id, priority, weighting), isKept: true }));
  return [...voters, ...kept].slice(0, Math.max(voters.length, context.settings.votersMax));
}

export function hasWeight(electorate: readonly Voter[]): boolean {
  return electorate.some(({ weight }) => weight > 0);
}

/** Removes duplicates and live members, which vote as members. */
export function outsidersOf(state: FleetState, voters: readonly string[]): string[] {
  return [...new Set(voters)].filter((id) => state.members.get(id as AgentId)?.status !== 'alive');
}

/** The agents with a vote function that are alive now, and the request's outside voters. */
export function votersNow(context: DecisionContext, request: ProposalRequest): Voter[] {
  const outsiders = outsidersOf(context.state, request.voters).map((id) => ({ id, weight: 1_000 }));
  return [...weighted(context, votingMembers(context), request.weighting), ...outsiders];
}

/** The electorate with which a proposal opens, or null if it takes one later. */
export function firstElectorate(
  context: DecisionContext,
  request: ProposalRequest,
  task: TaskId | null,
): Voter[] | null {
  const voters = votersNow(context, request);
  if (!hasWeight(voters) || (request.voters.length === 0 && hasUnheardMember(context))) return null;
  return isOfTask({ ...request, task }) ? withKeptPlaces(context, voters, request.weighting) : voters;
}

/** Gives these proposals their electorate if it is time. Returns when to call again, or Infinity if only an event can change that. */
export function decideElectorates(context: DecisionContext, ids: Iterable<ProposalId>): number {
  const { state, settings, at } = context;
  const members = votingMembers(context);
  if (members.length === 0 || members.length > settings.votersMax) return Infinity;
  const firstAt = Math.min(...members.map(({ since }) => since));
  const isUnheard = hasUnheardMember(context);
  let nextAt = Infinity;
  for (const id of ids) {
    const proposal = state.proposals.get(id);
    if (proposal?.status !== 'open' || proposal.spec.awaitsElectorate !== true) continue;
    const { openedAt, spec } = proposal;
    const voters = weighted(context, members, spec.weighting);
    if (isUnheard && at < openedAt + UNHEARD_MS) nextAt = Math.min(nextAt, at + UNHEARD_REVIEW_MS);
    else if (firstAt > openedAt && at < firstAt + JOINING_MS) nextAt = Math.min(nextAt, firstAt + JOINING_MS);
    // A voter's health changes without an event.
    else if (!hasWeight(voters)) nextAt = Math.min(nextAt, at + JOINING_MS);
    else {
      const electorate = isOfTask(spec) ? withKeptPlaces(context, voters, spec.weighting) : voters;
      context.mayBreak?.(electorate.length * bytesInEntry.namedVoter);
      context.emit({ type: 'electorate.taken', id, electorate });
    }
  }
  return nextAt;
}
