/**
 * Explains a task's status and, for each agent, why it cannot take the task now. `explain-text.ts` produces the text.
 *
 * The rules must match `placement.ts`, which a test checks: in a fleet with one agent and one task, the task is assigned if and
 * only if the agent has no obstacle.
 */
import {
  lackOf,
  abilityOf,
  canHandle,
  canTake,
  missingOf,
  presentAbilities,
  missingFeatures,
  announcedBy,
  hasVersion,
  isHeldBack,
  type Announced,
  type Announcements,
} from '../eligibility/ability.ts';
import { codesToAvoid } from '../eligibility/other-code.ts';
import { codeIn } from '../../versions/versions.ts';
import { explanationText, type StreamWait } from './explain-text.ts';
import {
  capabilityText,
  handlerText,
  heldResultsText,
  obstacleText,
  sizeText,
  featureText,
  fullRoleText,
  olderHookText,
  olderSourceText,
  otherCodeText,
  versionText,
  retiredText,
} from './obstacle-text.ts';
import type { People } from '../../base/events.ts';
import type {
  Ahead,
  AskedPeople,
  BallotCounts,
  AgentVerdict,
  Explanation,
  Obstacle,
  ObstacleKind,
  Run,
  RunProgress,
} from './explanation.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { maxPayloadFor } from '../eligibility/message-size.ts';
import { countPeople } from '../../votes/people.ts';
import {
  currentAttempt,
  isEnded,
  isPresent,
  usedSlots,
  type FleetState,
  type Member,
  type MemberStatus,
  type Proposal,
  type Task,
} from '../../base/state.ts';
import { goesFirst, requirementOf, signatureOf } from '../eligibility/requirement.ts';
import { holdsOf } from '../../pauses/holds.ts';
import { groupOf } from '../../limits/scopes.ts';
import { awaitedVote } from './blockers.ts';
import { capacityWaitOf } from '../../capacity/capacity-wait.ts';
import { fullRolesOf, runningRoleOf } from '../../base/actor-tasks.ts';
import type { FailingAgent } from '../choice/failing/failing-agent.ts';
import { failingObstacles } from '../choice/failing/obstacles.ts';
import { isForRetired } from '../eligibility/retirement.ts';
import { votersOf } from '../../votes/panel.ts';
import { withPreferredVersion } from '../eligibility/preferred-versions.ts';

/** Facts that are not in the replicated state. */
export interface LiveFacts extends Announcements {
  /** Ledger time. */
  readonly now: number;
  /** A member's state as this process sees it, including suspicion. */
  readonly stateOf: (member: Member) => MemberStatus;
  readonly progress: RunProgress | null;
  readonly runningSteps?: { readonly names: readonly string[]; readonly total: number } | null;
  /** All pending tasks, or only the oldest if there are too many. */
  readonly pending: readonly Task[];
  readonly pendingTotal: number;
  readonly failingAgents?: readonly FailingAgent[] | undefined;
  readonly streamWait?: StreamWait | null;
}

/** Maximum number of agents, and of voters, that are listed. */
const LISTED_MAX = 100;

export function explain(state: FleetState, task: Task, liveFacts: LiveFacts): Explanation {
  const isWaiting =
    task.status === 'pending' || task.status === 'scheduled' || task.status === 'awaiting_approval';
  const verdicts = isWaiting ? judgeAgents(state, task, liveFacts) : [];
  const agents = verdicts.slice(0, LISTED_MAX);
  const ballots = ballotsOf(state, task);
  const limits =
    task.status === 'pending'
      ? holdsOf(
          state,
          task,
          liveFacts.now,
          liveFacts.pending.filter((other) => goesFirst(other, task)),
        )
      : [];
  const lack =
    task.status === 'pending' ? lackOf(requirementOf(task), presentAbilities(state, liveFacts)) : null;
  const facts = {
    id: task.spec.id,
    status: task.status,
    until:
      (task.status === 'awaiting_approval' ? ballots?.deadlineAt : null) ??
      ((task.status === 'scheduled' && capacityWaitOf(task) === null) || task.status === 'suspended'
        ? task.dueAt
        : (limits[0]?.roomAt ?? null)),
    ...(limits.length === 0 ? {} : { limits }),
    ...(lack?.kind === 'version' && { missingVersion: { needed: lack.needed, highest: lack.highest } }),
    proposal: ballots,
    run: isWaiting || isEnded(task) || task.status === 'suspended' ? null : runOf(task, liveFacts),
    ahead: task.status === 'pending' ? aheadOf(state, task, liveFacts) : null,
    agents,
    agentsTotal: verdicts.length,
    agentsLeftOut: verdicts.length - agents.length,
  };
  return { ...facts, text: explanationText({ ...liveFacts, ...facts, task, verdicts, state }) };
}

/** Every reason why this member cannot take the task now, regardless of the task's own status. */
export function obstaclesOf(
  member: Member,
  seen: MemberStatus,
  task: Task,
  { maxPayload = Infinity, features, versions, holding }: Announced = {},
): Obstacle[] {
  const { spec } = task;
  const ability = abilityOf(member.profile);
  const found: Obstacle[] = [];
  if (!canHandle(ability, requirementOf(task))) found.push(handlerText(requirementOf(task)));
  const missing = missingOf(ability, requirementOf(task));
  if (missing.length > 0) found.push(capabilityText(missing));
  const needed = maxPayloadFor(spec, task.addedTags);
  if (needed > maxPayload) found.push(sizeText(needed, maxPayload));
  const unannounced = missingFeatures({ ...ability, features }, requirementOf(task));
  if (unannounced.length > 0) found.push(featureText(unannounced));
  if (canHandle(ability, requirementOf(task)) && !hasVersion({ versions }, requirementOf(task)))
    found.push(versionText(requirementOf(task), versions));
  if (holding !== undefined && isHeldBack({ holding }, requirementOf(task)))
    found.push(heldResultsText(holding, spec.type));
  const role = runningRoleOf(spec);
  if (role !== undefined && fullRolesOf(member).includes(role)) found.push(fullRoleText(role));
  const states = new Set<MemberStatus>([member.status, seen]);
  // Slots do not apply to a member that is dead or has left.
  if (isPresent(member) && usedSlots(member) >= member.profile.slots)
    found.push(obstacleText('slots', member));
  if (member.apart !== null && member.profile.slots > 1 && task.daemon === undefined)
    found.push(obstacleText('apart', member));
  for (const each of states) if (each !== 'alive') found.push(obstacleText(each, member));
  return found;
}

/**
 * Each agent that the task is for, with its obstacles, the closest to taking the task first. An agent that is dead or has left counts
 * only if it has the handler, since its return would not help otherwise.
 */
function judgeAgents(fleet: FleetState, task: Task, liveFacts: LiveFacts): AgentVerdict[] {
  const { members } = fleet;
  const abilities = presentAbilities(fleet, liveFacts);
  const avoided = codesToAvoid(requirementOf(task), abilities);
  const preferred = withPreferredVersion(fleet, requirementOf(task), () => abilities);
  const avoidsRetired = !isForRetired(fleet, preferred ?? requirementOf(task), abilities);
  const only = task.spec.options?.agent;
  const candidates = [...members.values()].filter((member) =>
    only === undefined
      ? isPresent(member) || canHandle(abilityOf(member.profile), requirementOf(task))
      : member.id === only,
  );
  const verdicts = candidates.map((member) => {
    const state = liveFacts.stateOf(member);
    const announced = announcedBy(member, liveFacts);
    const obstacles = obstaclesOf(member, state, task, announced);
    if (avoided.has(codeIn(announced.versions, task.spec.type))) obstacles.unshift(otherCodeText);
    if (
      preferred !== null &&
      canHandle(abilityOf(member.profile), preferred) &&
      !hasVersion(announced, preferred)
    )
      obstacles.unshift(preferred.source === undefined ? olderHookText : olderSourceText);
    if (avoidsRetired && member.profile.retired === true) obstacles.unshift(retiredText(member));
    // A handler with other code is closer than none.
    const base = canHandle(abilityOf(member.profile), requirementOf(task)) ? 0 : 0.5;
    const sortWeight = obstacles.reduce((sum, { kind }) => sum + sortWeights[kind], base);
    return { verdict: { id: member.id, state, canTake: obstacles.length === 0, obstacles }, sortWeight };
  });
  const failing = failingObstacles(
    task,
    verdicts.map(({ verdict }) => verdict),
    liveFacts.failingAgents,
  );
  for (const each of verdicts) {
    const obstacle = failing.get(each.verdict.id);
    if (obstacle === undefined) continue;
    each.verdict = { ...each.verdict, canTake: false, obstacles: [...each.verdict.obstacles, obstacle] };
    // It goes before the agents that are merely full, so that a shortened list names it.
    each.sortWeight += sortWeights.slots / 2;
  }
  verdicts.sort((a, b) => a.sortWeight - b.sortWeight || (a.verdict.id < b.verdict.id ? -1 : 1));
  return verdicts.map(({ verdict }) => verdict);
}

/**
 * Sort weights. Transient obstacles weigh less than those that need an operator, and restarting an agent weighs less than adding a
 * handler to another.
 */
const sortWeights: Readonly<Record<ObstacleKind, number>> = {
  slots: 1,
  apart: 2,
  suspect: 4,
  draining: 8,
  capability: 16,
  dead: 32,
  handler: 64,
  left: 128,
};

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
  return {
    id,
    ...counts,
    notVoted: awaited.length,
    awaited: awaited.slice(0, LISTED_MAX),
    people: people === null ? null : askedPeople(people, proposal),
    deadlineAt,
  };
}

function askedPeople(people: People, { peopleBallots }: Proposal): AskedPeople {
  const { approve, awaited } = countPeople(people, peopleBallots);
  return { approve, approvals: people.approvals, awaited: awaited.slice(0, LISTED_MAX) };
}

function runOf(task: Task, { progress }: LiveFacts): Run | null {
  const current = currentAttempt(task);
  if (current === undefined) return null;
  const { agent, attempt, startedAt, assignedAt } = current;
  const retriesLeft = Math.max(0, task.spec.maxRetries - task.failures);
  return { agent, attempt, since: startedAt ?? assignedAt, retriesLeft, progress };
}

function aheadOf(state: FleetState, task: Task, { pending, pendingTotal }: LiveFacts): Ahead {
  const able = presentAbilities(state).filter((each) => canTake(each, requirementOf(task)));
  const rivals = new Map<string, boolean>();
  let tasks = 0;
  for (const other of pending) {
    if (other === task || !goesFirst(other, task)) continue;
    // Groups take turns, so the age of another group's tasks does not matter.
    if (other.spec.priority === task.spec.priority && groupOf(other.spec) !== groupOf(task.spec)) continue;
    const [ours, theirs] = [task.spec.options?.agent, other.spec.options?.agent];
    if (ours !== undefined && (theirs ?? ours) !== ours) continue;
    const isRival = (): boolean => able.some((each) => canTake(each, requirementOf(other)));
    if (getOrMake(rivals, signatureOf(other), isRival)) tasks += 1;
  }
  return { tasks, isAtLeast: pendingTotal > pending.length };
}
