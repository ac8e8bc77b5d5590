/** Why does this task wait? The answers come from the scheduler's three questions, and `explain-text.ts` puts them into words. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { People } from '../../base/events.ts';
import type { AgentId } from '../../base/ids.ts';
import { currentAttempt, isEnded, type FleetState, type Proposal, type Task } from '../../base/state.ts';
import { capacityWaitOf } from '../../capacity/capacity-wait.ts';
import { groupOf } from '../../limits/scopes.ts';
import { holdsOf } from '../../pauses/holds.ts';
import { votersOf } from '../../votes/panel.ts';
import { awaitedPeople, countPeople } from '../../votes/people.ts';
import { presentAbilities } from '../eligibility/ability.ts';
import { requirementOf, signatureOf } from '../eligibility/requirement.ts';
import { canTake, lackOf } from '../eligibility/rules.ts';
import { isAheadOf } from '../order/ages.ts';
import { awaitedVote } from './blockers.ts';
import { clausesIn, explanationText, waitIn } from './explain-text.ts';
import type { TextFacts } from './facts.ts';
import type { Ahead, AskedPeople, BallotCounts, Explanation, Run, RunProgress } from './explanation.ts';
import { judgeAgents, type AgentFacts, type Demand } from './verdicts.ts';
import { withAskers } from '../eligibility/declarations.ts';
import { given } from '../../base/fields.ts';
import { emptySeatsText } from '../../votes/empty-seats.ts';
import { failingFor } from '../../workflows/awaited-failures.ts';
import { cleanupTermsOf, lastTriesOf, owesCleanup } from '../../tasks/cleanup-terms.ts';

/** Facts that are not in the replicated state. */
export interface LiveFacts extends AgentFacts, TextFacts {
  readonly progress: RunProgress | null;
  /** All pending tasks, or only the oldest if there are too many. */
  readonly pending: readonly Task[];
  readonly pendingTotal: number;
}

/** Maximum number of agents, and of voters, that are listed. */
const LISTED_MAX = 100;
const NO_VOTER = 'it has no voters yet, and takes them 30 s after an agent with a `vote` function has joined';

export function explain(state: FleetState, task: Task, liveFacts: LiveFacts): Explanation {
  const isWaiting =
    task.status === 'pending' || task.status === 'scheduled' || task.status === 'awaiting_approval';
  const demand = { task, requirement: requirementOf(task), abilities: presentAbilities(state, liveFacts) };
  const verdicts = isWaiting ? judgeAgents(state, demand, liveFacts) : [];
  const agents = verdicts.slice(0, LISTED_MAX).map((verdict) => ({
    ...verdict,
    obstacles: verdict.obstacles.map(({ code: _, ...obstacle }) => obstacle),
  }));
  const ballots = ballotsOf(state, task);
  // A task that waits beside a free agent may also be held by the reservation of a later task of its priority.
  const hasTaker = verdicts.some((verdict) => verdict.canTake);
  const mayReserve = (other: Task): boolean =>
    hasTaker ? other.spec.priority >= task.spec.priority : isAheadOf(state, other, task);
  const limits =
    task.status === 'pending'
      ? holdsOf(state, task, liveFacts.now, liveFacts.pending.filter(mayReserve))
      : [];
  const lack = lackOf(withAskers(state, demand.requirement), demand.abilities);
  const facts = {
    id: task.spec.id,
    status: task.status,
    until:
      (task.status === 'awaiting_approval' ? ballots?.deadlineAt : null) ??
      ((task.status === 'scheduled' && capacityWaitOf(task) === null) || task.status === 'suspended'
        ? task.dueAt
        : (limits[0]?.roomAt ?? null)),
    ...(limits.length === 0 ? {} : { limits }),
    ...(task.status === 'pending' &&
      lack?.kind === 'version' && { missingVersion: { needed: lack.needed, highest: lack.highest } }),
    ...given({ failing: failingFor(state, task) }),
    proposal: ballots,
    run: isWaiting || isEnded(task) || task.status === 'suspended' ? null : runOf(task, liveFacts),
    ahead: task.status === 'pending' ? aheadOf(state, demand, liveFacts) : null,
    agents,
    agentsTotal: verdicts.length,
    agentsLeftOut: verdicts.length - agents.length,
  };
  const all = { ...liveFacts, ...facts, ...demand, lack, verdicts, state };
  return {
    ...facts,
    ...given({ wait: waitIn(all), clauses: clausesIn(all), cleanup: cleanupOf(state, task) }),
    text: explanationText(all),
  };
}

function cleanupOf(state: FleetState, task: Task): Explanation['cleanup'] {
  const isOwed = isEnded(task)
    ? owesCleanup(state, task)
    : task.durable?.cleanup === undefined && cleanupTermsOf(state, task) !== null;
  return isOwed ? { lastTries: lastTriesOf(state, task) } : undefined;
}

function ballotsOf(state: FleetState, task: Task): BallotCounts | null {
  const approval = task.status === 'awaiting_approval' ? task.spec.proposal : null;
  const proposal = approval === null ? awaitedVote(state, task) : state.proposals.get(approval);
  if (proposal === undefined) return null;
  const { id, people, deadlineAt } = proposal.spec;
  const counts = { approve: 0, reject: 0, abstain: 0 };
  for (const { decision } of proposal.ballots.values()) counts[decision] += 1;
  const awaited = votersOf(proposal.spec)
    .filter(({ id }) => !proposal.ballots.has(id))
    .map(({ id }) => id);
  const obstacle =
    proposal.spec.awaitsElectorate === true
      ? ` (${NO_VOTER})`
      : emptySeatsText(state, proposal) || keptPlacesText(state, proposal);
  return {
    id,
    ...counts,
    ...(obstacle !== '' && { obstacle }),
    notVoted: awaited.length,
    awaited: awaited.slice(0, LISTED_MAX),
    people: people === null ? null : askedPeople(people, proposal),
    deadlineAt,
  };
}

function keptPlacesText({ keptPlaces }: FleetState, { spec, ballots }: Proposal): string {
  const gone = spec.electorate.find(({ id }) => keptPlaces.has(id as AgentId) && !ballots.has(id));
  return gone === undefined
    ? ''
    : ` (${gone.id} has gone, and keeps its place for ten minutes unless you remove it)`;
}

function askedPeople(people: People, { spec, peopleBallots }: Proposal): AskedPeople {
  const counted = countPeople(people, peopleBallots, spec);
  return {
    approve: counted.approve,
    approvals: people.approvals,
    awaited: awaitedPeople(people, counted).slice(0, LISTED_MAX),
  };
}

function runOf(task: Task, { progress }: LiveFacts): Run | null {
  const current = currentAttempt(task);
  if (current === undefined) return null;
  const { agent, attempt, startedAt, assignedAt } = current;
  const retriesLeft = Math.max(0, task.spec.maxRetries - task.failures);
  return { agent, attempt, since: startedAt ?? assignedAt, retriesLeft, progress };
}

function aheadOf(state: FleetState, { task, requirement, abilities }: Demand, liveFacts: LiveFacts): Ahead {
  const { pending, pendingTotal } = liveFacts;
  const able = abilities.filter((each) => canTake(each, requirement));
  const rivals = new Map<string, boolean>();
  let tasks = 0;
  for (const other of pending) {
    if (other === task || !isAheadOf(state, other, task)) continue;
    // Groups take turns, so the age of another group's tasks does not matter.
    if (other.spec.priority === task.spec.priority && groupOf(other.spec) !== groupOf(task.spec)) continue;
    const theirs = requirementOf(other);
    if (requirement.agent !== undefined && (theirs.agent ?? requirement.agent) !== requirement.agent)
      continue;
    if (getOrMake(rivals, signatureOf(theirs), () => able.some((each) => canTake(each, theirs)))) tasks += 1;
  }
  return { tasks, isAtLeast: pendingTotal > pending.length };
}
