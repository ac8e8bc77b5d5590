/** For each agent, what keeps a task from it now: the rules of `eligibility/`, and what `choice/` knows of slots, states and failures. */
import { duration } from '../../../lib/duration.ts';
import { isPresent, type FleetState, type Member, type MemberStatus, type Task } from '../../base/state.ts';
import { movingDaemon } from '../../tasks/decide-daemons.ts';
import { failingText, type FailingAgent } from '../choice/failing/failing-agent.ts';
import { barredAgents } from '../choice/failing/barred-agents.ts';
import { ABSENCE_MS_MAX } from '../choice/failing/departures.ts';
import type { WithheldSlot } from '../choice/withheld-slot.ts';
import { abilityOf, type Announcements, type PresentAbility } from '../eligibility/ability.ts';
import { withPreferences } from '../eligibility/preferences.ts';
import type { Requirement } from '../eligibility/requirement.ts';
import { canHandle, refusingRules, type RuleCode } from '../eligibility/rules.ts';
import type { AgentVerdict, Obstacle, ObstacleKind } from './explanation.ts';
import { ruleTexts } from './rule-texts.ts';
import { freeFor, poolOf, poolTexts, shareSlots, slotsIn, totalSlots, usedIn } from '../../base/slots.ts';
import type { TaskId } from '../../base/ids.ts';

/** Decisions and texts compare the code. Clients get only the coarser `kind`. */
export interface CodedObstacle extends Obstacle {
  readonly code:
    | RuleCode
    | 'failing'
    | 'soundAgentAbsent'
    | 'lastRetry'
    | 'keptSlot'
    | 'downDaemon'
    | Exclude<ObstacleKind, 'handler' | 'capability'>;
}

export interface CodedVerdict extends AgentVerdict {
  readonly obstacles: readonly CodedObstacle[];
}

export interface AgentFacts extends Announcements {
  /** A member's state as this process sees it, including suspicion. */
  readonly stateOf: (member: Member) => MemberStatus;
  readonly isLeader?: boolean;
  readonly failingAgents?: readonly FailingAgent[] | undefined;
  readonly withheldSlots?: readonly WithheldSlot[] | undefined;
}

/** A task with what it requires and what the fleet offers, each computed once for an explanation. */
export interface Demand {
  readonly task: Task;
  readonly requirement: Requirement;
  readonly abilities: readonly PresentAbility[];
}

/**
 * Transient obstacles weigh less than those that need an operator, and restarting an agent weighs less than adding a handler to another.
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

const keptSlot: CodedObstacle = {
  code: 'keptSlot',
  kind: 'slots',
  text: 'keeps its last slot for a daemon that moves there',
  remedy: 'wait until one is free, or give it more slots',
};

const textOrder = Object.keys(ruleTexts);

/**
 * Each agent that the task is for, with its obstacles, the closest to taking the task first. An agent that is dead or has left counts
 * only if it has the handler, since its return would not help otherwise.
 */
export function judgeAgents(
  fleet: FleetState,
  demand: Demand,
  facts: AgentFacts & { readonly now: number },
): CodedVerdict[] {
  const { task, abilities } = demand;
  const requirement = withPreferences(fleet, demand.requirement, () => abilities);
  // Another process that hears no heartbeats at all, such as a reader of the past, cannot tell whom the leader has heard.
  const hearsAgents = facts.isLeader === true || abilities.some(({ isUnheard }) => !isUnheard);
  const moving = movingDaemon(fleet);
  const withheld = groupedByAgent(facts.withheldSlots ?? []);
  const judged = [...fleet.members.values()].flatMap((member) => {
    const hasHandler = canHandle(abilityOf(member, facts), requirement);
    const isListed =
      requirement.agent === undefined ? hasHandler || isPresent(member) : requirement.agent === member.id;
    if (!isListed) return [];
    const obstacles = obstaclesOf(member, requirement, facts).filter(
      ({ code }) => code !== 'unheard' || (hearsAgents && isPresent(member)),
    );
    const freeSlots = freeFor(member, requirement.type);
    const competes = (other: Task | undefined): boolean =>
      other === undefined || shareSlots(member.profile, other.spec.type, requirement.type);
    const forMove = Number(member.id === moving?.daemon?.move?.to && competes(moving));
    const slots = (withheld.get(member.id) ?? []).filter((each) =>
      competes(fleet.tasks.peek(each.task as TaskId)),
    );
    if (forMove === 1 && freeSlots === 1) obstacles.push(keptSlot);
    obstacles.push(...withholdings(task, slots, freeSlots - forMove, facts.now));
    // A handler with other code is closer than none.
    const weight = obstacles.reduce((sum, { kind }) => sum + sortWeights[kind], hasHandler ? 0 : 0.5);
    return { id: member.id, state: facts.stateOf(member), since: member.since, obstacles, weight };
  });
  const able = judged.filter(({ obstacles }) =>
    obstacles.every(({ kind }) => sortWeights[kind] <= sortWeights.suspect),
  );
  const absent = judged.filter(
    ({ since, obstacles }) =>
      facts.now - since < ABSENCE_MS_MAX &&
      obstacles.every(({ kind }) => kind !== 'handler' && kind !== 'capability'),
  );
  const barred = barredAgents(fleet, task, { able, absent }, facts.failingAgents);
  for (const each of judged) {
    const failing = barred.find(({ agent }) => agent === each.id);
    if (failing === undefined) continue;
    const remedy = 'repair it, and then restart it or wait for its next probe';
    const text = failingText(failing);
    each.obstacles.push(
      failing.awaitsAbsent
        ? {
            code: 'soundAgentAbsent',
            kind: 'slots',
            text: `${text}, so retries wait for the sound agents, which are away, for up to ${duration(ABSENCE_MS_MAX)}`,
            remedy: `start or resume a sound agent; or ${remedy}`,
          }
        : { code: 'failing', kind: 'slots', text, remedy },
    );
    // It goes before the agents that are merely full, so that a shortened list names it.
    each.weight += sortWeights.slots / 2;
  }
  return judged
    .sort((a, b) => a.weight - b.weight || (a.id < b.id ? -1 : 1))
    .map(({ id, state, obstacles }) => ({ id, state, canTake: obstacles.length === 0, obstacles }));
}

function groupedByAgent(slots: readonly WithheldSlot[]): Map<string, WithheldSlot[]> {
  return Map.groupBy(slots, ({ agent }) => agent);
}

/** The obstacles that follow from the leader's list for one agent. */
function withholdings(
  { spec }: Task,
  slots: readonly WithheldSlot[],
  freeSlots: number,
  now: number,
): CodedObstacle[] {
  const atMost = ({ until }: WithheldSlot): string => `for at most ${duration(Math.max(0, until - now))}`;
  const obstacles: CodedObstacle[] = [];
  const retry = slots.find(({ code, task }) => code === 'lastRetry' && task === spec.id);
  if (retry !== undefined)
    obstacles.push({
      code: 'lastRetry',
      kind: 'slots',
      text: `has failed or lost it twice, so its last retry waits for another agent, ${atMost(retry)}`,
      remedy: 'wait for an agent that has not failed it, or start one',
    });
  const kept = slots.filter(({ code, task }) => code === 'downDaemon' && task !== spec.id);
  const [first] = kept;
  if (first !== undefined && freeSlots > 0 && kept.length >= freeSlots)
    obstacles.push({
      code: 'downDaemon',
      kind: 'slots',
      text: `keeps a slot for daemon ${first.task}, which is about to start again, ${atMost(first)}`,
      remedy: 'wait, give the task a higher priority than the daemon, or give the agent more slots',
    });
  return obstacles;
}

/** They say nothing about an agent that lacks the handler. */
const rulesOfHandlers: ReadonlySet<string> = new Set(['version', 'approval', 'defaults']);

/** Every reason why this member cannot take such a task now, other than its failures. */
export function obstaclesOf(member: Member, requirement: Requirement, facts: AgentFacts): CodedObstacle[] {
  const ability = abilityOf(member, facts);
  const found = refusingRules(ability, requirement)
    .filter((code) => !rulesOfHandlers.has(code) || canHandle(ability, requirement))
    .sort((a, b) => textOrder.indexOf(a) - textOrder.indexOf(b))
    .map((code): CodedObstacle => ({ code, ...ruleTexts[code].obstacle(requirement, ability, member) }));
  const kinds: (keyof typeof memberTexts)[] = [];
  // Slots do not apply to a member that is dead or has left.
  if (isPresent(member) && freeFor(member, requirement.type) <= 0) kinds.push('slots');
  if (
    member.apart !== null &&
    totalSlots(member.profile) > 1 &&
    requirement.features?.includes('daemons') !== true
  )
    kinds.push('apart');
  for (const state of new Set([member.status, facts.stateOf(member)]))
    if (state !== 'alive') kinds.push(state);
  return [
    ...found,
    ...kinds.map((kind) => ({ code: kind, kind, ...memberTexts[kind](member, requirement.type) })),
  ];
}

const memberTexts: Record<
  Exclude<ObstacleKind, 'handler' | 'capability'>,
  (member: Member, type: string) => Omit<Obstacle, 'kind'>
> = {
  slots: (member, type) => {
    const { profile } = member;
    const pool = poolOf(profile, type);
    const { size } = member.lingering;
    if (profile.pools !== undefined) {
      const used = `${usedIn(member, pool)} of ${slotsIn(profile, pool)} slots for ${poolTexts[pool]} are in use`;
      const hung = size === 0 ? '' : `; ${size} of its handlers are still running after their attempt ended`;
      return {
        text: used + hung,
        remedy:
          'wait until one is free, start another agent, or give it `slots`, which all its tasks then share',
      };
    }
    const used = `${usedIn(member, pool)} of ${profile.slots} slots are in use`;
    const hung = size === 0 ? '' : `, ${size} by handlers that are still running after their attempt ended`;
    return { text: used + hung, remedy: 'wait until one is free, or give it more slots' };
  },
  apart: ({ apart }) => ({
    text: `takes no new tasks: task ${apart ?? ''} must run alone there`,
    remedy: 'wait until that task has ended, or cancel it',
  }),
  draining: ({ id }) => ({ text: 'is draining', remedy: `conclave resume ${id}` }),
  suspect: () => ({
    text: 'has missed heartbeats',
    remedy: 'wait: it is alive again if it responds before the timeout, and dead otherwise',
  }),
  dead: () => ({ text: 'is dead', remedy: 'start it again' }),
  left: () => ({ text: 'has left', remedy: 'start it again' }),
};
