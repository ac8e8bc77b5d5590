/**
 * Keeps tasks from agents that are alive but fail them.
 *
 * 1. A retry goes to the free agent that has failed it least often.
 * 2. The retry of a task that an agent with a streak has failed is barred from all such agents, if a sound agent could take it.
 * 3. Every task but a cleanup is barred from an excluded agent, if an agent that is not excluded could take it.
 *
 * A probe is one task that passes a bar. `streaks.ts` decides on streaks, exclusions and the times of probes, and `lanes.ts` limits the wait.
 * `deadlines.ts` asks for earlier probes.
 * The rules are expressed as penalties: placement takes the agent with the lowest, and decides between equal ones as it does without failures.
 */
import { getOrMake } from '../../../../lib/get-or-make.ts';
import type { AgentId, TaskId } from '../../../base/ids.ts';
import { isPresent, type Attempt, type FleetState, type Member, type Task } from '../../../base/state.ts';
import type { PlacementOptions } from '../../placement-options.ts';
import { MAIN_LANE, type Queue, type QueueNeeds } from '../../order/queues.ts';
import type { FailingAgent } from './failing-agent.ts';
import { FailureMemory } from './failure-memory.ts';
import { CLEANUP_LANE } from './lanes.ts';
import { exclude, hastenFirstProbe, hastenProbe, noteProbe, type FailureStreak } from './streaks.ts';
import type { TaskOrder } from '../../order/task-order.ts';
import type { Penalty, QuietAgent } from '../free-agent.ts';
import type { FreeSlots } from '../free-slots.ts';

/** Each failure of the task on an agent is a penalty of 1, so a streak only decides between agents that have failed it equally often. */
const STREAK_PENALTY = 0.5;
const LAST_RESORT = 1_000;
/** A task that every free agent has failed this often may need something that only a barred agent has. It gets one attempt on each of those. */
const FAILURES_BEFORE_BARRED = 2;

interface AvoidanceOptions extends Pick<PlacementOptions, 'healthOf' | 'excludeAfterFailures'> {
  readonly order: Pick<TaskOrder, 'queues' | 'update'>;
  readonly slots: FreeSlots;
}

/** The agents that could take the tasks of one requirement. */
interface Candidates {
  readonly excluded: readonly FailureStreak[];
  readonly hasUnexcluded: boolean;
  /** One of them has no streak, and has lately run the type. */
  readonly hasSound: boolean;
}

export class Avoidance {
  readonly memory: FailureMemory;
  readonly #state: FleetState;
  readonly #options: AvoidanceOptions;
  /** By signature, for the current pass. Null if no agent has a streak of the type. */
  readonly #candidates = new Map<string, Candidates | null>();
  #now = 0;

  constructor(state: FleetState, options: AvoidanceOptions) {
    this.#state = state;
    this.#options = options;
    this.memory = new FailureMemory(state, options.excludeAfterFailures ?? 0);
  }

  /** Ledger time of the next probe or end of a wait, or infinity. */
  get nextAt(): number {
    let at = Math.min(this.memory.lanes.next?.until ?? Infinity, this.memory.deadlines.nextAt);
    for (const { probeAt } of this.memory.streaks.long) if (probeAt > this.#now) at = Math.min(at, probeAt);
    return at;
  }

  isExcluded(agent: AgentId, type: string): boolean {
    return this.memory.streaks.longOf(agent, type)?.stage === 'excluded';
  }

  /** The present agents that are excluded, and then those for whose streak retries are waiting. */
  failingAgents(): FailingAgent[] {
    if (this.memory.streaks.long.size === 0) return [];
    const waiting = [...this.#options.order.queues.all()].filter(
      (queue) => queue.lane > MAIN_LANE && this.#candidatesFor(queue)?.hasSound === true,
    );
    const types = new Set(waiting.map(({ requirement }) => requirement.type));
    const found = [...this.memory.streaks.long].flatMap(({ agent, type, error, since }) => {
      const [member, isExcluded] = [this.#state.members.get(agent), this.isExcluded(agent, type)];
      const isListed = member !== undefined && isPresent(member) && (isExcluded || types.has(type));
      return isListed ? { agent, type, error, isExcluded, since } : [];
    });
    return found.sort((a, b) => Number(b.isExcluded) - Number(a.isExcluded));
  }

  /** Starts a pass of placement at this ledger time. */
  begin(now: number): void {
    const { streaks, lanes, deadlines, newCleanups } = this.memory;
    this.#now = now;
    if (this.#candidates.size > 0) this.#candidates.clear();
    for (const streak of streaks.long)
      if (streak.stage === 'failing' && this.#isUnhealthiest(streak)) exclude(streak, now);
    for (let type = deadlines.takeDue(now); type !== undefined; type = deadlines.takeDue(now))
      for (const streak of streaks.ofType(type)?.values() ?? []) hastenProbe(streak, now);
    for (let next = lanes.next; next !== undefined && next.until <= now; next = lanes.next)
      this.#leaveLane(next.key);
    for (const id of newCleanups) {
      newCleanups.delete(id);
      this.#leaveLane(id);
    }
  }

  /** The lane for a pending task that is about to be queued. */
  laneOf(task: Task): number {
    const { streaks, lanes, deadlines } = this.memory;
    if (streaks.ofType(task.spec.type) !== undefined) {
      if (task.durable?.cleanup !== undefined) lanes.enter(task.spec.id, CLEANUP_LANE);
      else if (streaks.long.size > 0) deadlines.watch(this.#state, task, Math.max(this.#now, this.#state.at));
    }
    return lanes.of(task.spec.id);
  }

  /** Rules out the agents that no task of the queue may go to now. Undefined if there are none. */
  barsOf(queue: QueueNeeds): Penalty | undefined {
    const candidates = this.#candidatesFor(queue);
    const isWaiting = queue.lane > MAIN_LANE;
    if (candidates?.hasUnexcluded !== true) return undefined;
    if (candidates.excluded.length === 0 && !(isWaiting && candidates.hasSound)) return undefined;
    return (agent) => {
      const bar = this.#barOf(agent, queue, isWaiting);
      return bar === undefined || this.#mayProbe(bar, queue) ? 0 : Infinity;
    };
  }

  /**
   * The agent for the queue's next task, which would go to `usual` if nothing had failed. Changes nothing. Call only if `barsOf` leaves a free
   * agent. Undefined means that the task is a retry in the main lane which must `wait`.
   */
  choose(queue: Queue, task: Task, usual: AgentId): AgentId | undefined {
    if (queue.requirement.agent !== undefined) return usual;
    if (task.attempt === 0 && this.memory.streaks.long.size === 0) return usual;
    const failures = this.memory.outcomes.failuresOf(task);
    if (failures.length > 0 || queue.lane !== MAIN_LANE)
      return this.#chooseForRetry(queue, task, failures, usual);
    const candidates = this.#candidatesFor(queue);
    if (candidates?.hasUnexcluded !== true || candidates.excluded.length === 0) return usual;
    const probed = candidates.excluded.find(
      (each) => this.#mayProbe(each, queue) && this.#options.slots.freeFor(each.agent, queue) !== undefined,
    );
    if (probed !== undefined) return probed.agent;
    const penalty: Penalty = (agent) => (this.isExcluded(agent, task.spec.type) ? LAST_RESORT : 0);
    return penalty(usual) === 0 ? usual : this.#best(queue, penalty);
  }

  /** Gives the task the lane of a waiting retry. The caller must move it there. */
  wait(task: Task): void {
    const { lanes, outcomes, streaks } = this.memory;
    const until = this.#now + lanes.allowanceOf(this.#state, task, this.#now);
    lanes.enter(task.spec.id, outcomes.failuresOf(task).length, until);
    // A failed probe uses a retry, so only a task that is known to have one to spare asks for an early one.
    if (task.failures > 0 && task.failures < task.spec.maxRetries)
      for (const streak of streaks.ofType(task.spec.type)?.values() ?? [])
        hastenFirstProbe(streak, this.#now);
  }

  /** Call before the queue's next task is assigned. */
  assigning(queue: Queue, agent: AgentId): void {
    const { type } = queue.requirement;
    this.memory.recentTypes.note(agent, type, this.#now);
    const candidates = this.#candidatesFor(queue);
    if (candidates === null) return;
    const bar = this.#barOf(agent, queue, queue.lane > MAIN_LANE);
    if (bar !== undefined && bar.probeAt <= this.#now) noteProbe(bar, this.#now);
    // The agent has now run the type, so the next retry may wait for it.
    if (!candidates.hasSound && this.memory.streaks.longOf(agent, type) === undefined)
      this.#candidates.clear();
  }

  /** Also for a cleanup, which has only one attempt, and so prefers a sound agent as a retry does. */
  #chooseForRetry(
    queue: Queue,
    task: Task,
    failures: readonly Attempt[],
    usual: AgentId,
  ): AgentId | undefined {
    const startsWait = queue.lane === MAIN_LANE && !queue.isAlone && this.#shouldWait(task, failures);
    const hasSound = this.#candidatesFor(queue)?.hasSound === true;
    const failuresOn = (agent: AgentId): number => {
      const incarnation = this.#state.members.get(agent)?.incarnation;
      return failures.filter((each) => each.agent === agent && each.incarnation === incarnation).length;
    };
    const penalty: Penalty = (agent) => {
      const bar = this.#barOf(agent, queue, startsWait || queue.lane > MAIN_LANE);
      // A probe takes the least-tried retry, which is known only once the retries are in their lanes.
      if (bar !== undefined) return !startsWait && this.#mayProbe(bar, queue) ? 2 * LAST_RESORT : Infinity;
      const stage = this.memory.streaks.longOf(agent, task.spec.type)?.stage;
      if (stage === 'excluded') return LAST_RESORT + failuresOn(agent);
      return failuresOn(agent) + (stage === 'failing' && hasSound ? STREAK_PENALTY : 0);
    };
    if (penalty(usual) === 0) return usual;
    const best = this.#best(queue, penalty);
    if (best === undefined) return queue.isAlone ? usual : undefined;
    const chosen = penalty(usual) === penalty(best) ? usual : best;
    if (failuresOn(chosen) < FAILURES_BEFORE_BARRED || penalty(chosen) >= LAST_RESORT) return chosen;
    return this.#best(queue, (agent) => (failuresOn(agent) === 0 ? 0 : Infinity)) ?? chosen;
  }

  /** The free agent with the lowest finite penalty. */
  #best(queue: Queue, penalty: Penalty): AgentId | undefined {
    const free = this.#options.slots.best(queue, penalty);
    // A task that must run alone would be moved from a busy agent to any idle one.
    return queue.isAlone && (free as QuietAgent | undefined)?.used !== 0 ? undefined : free?.key;
  }

  #shouldWait(task: Task, failures: readonly Attempt[]): boolean {
    const { streaks, lanes } = this.memory;
    return (
      failures.some(({ agent }) => streaks.longOf(agent, task.spec.type) !== undefined) &&
      lanes.allowanceOf(this.#state, task, this.#now) > 0
    );
  }

  /** The streak that keeps such a task from the agent, if any does. */
  #barOf(agent: AgentId, queue: QueueNeeds, isWaiting: boolean): FailureStreak | undefined {
    const streak = this.memory.streaks.longOf(agent, queue.requirement.type);
    if (streak === undefined || queue.lane === CLEANUP_LANE) return undefined;
    const { hasUnexcluded = false, hasSound = false } = this.#candidatesFor(queue) ?? {};
    return (streak.stage === 'excluded' ? hasUnexcluded : isWaiting && hasSound) ? streak : undefined;
  }

  #mayProbe({ probeAt }: FailureStreak, queue: QueueNeeds): boolean {
    return probeAt <= this.#now && !queue.isAlone && !this.#options.order.queues.hasLowerLane(queue);
  }

  #candidatesFor(wanted: QueueNeeds): Candidates | null {
    if (this.memory.streaks.long.size === 0) return null;
    return getOrMake(this.#candidates, wanted.signature, () => this.#findCandidates(wanted));
  }

  #findCandidates(wanted: QueueNeeds): Candidates | null {
    const { streaks, recentTypes } = this.memory;
    const { type, agent } = wanted.requirement;
    if (agent !== undefined) return null;
    const long = [...(streaks.ofType(type)?.values() ?? [])].filter(({ stage }) => stage !== 'short');
    if (long.length === 0) return null;
    const excluded = long.filter(({ stage }) => stage === 'excluded');
    let hasUnexcluded = false;
    for (const member of this.#state.members.values()) {
      const stage = streaks.longOf(member.id, type)?.stage;
      if (stage === 'excluded' || (stage === 'failing' && hasUnexcluded)) continue;
      if (!isWorthWaitingFor(member) || !this.#options.slots.classes.isAble(member.id, wanted)) continue;
      hasUnexcluded = true;
      if (stage === undefined && recentTypes.has(this.#state, member, type, this.#now))
        return { excluded, hasUnexcluded, hasSound: true };
    }
    return { excluded, hasUnexcluded, hasSound: false };
  }

  /** Whether the agent reports a health of 0, and another that handles the type reports more. */
  #isUnhealthiest({ agent, type }: FailureStreak): boolean {
    const { healthOf } = this.#options;
    if (healthOf?.(agent) !== 0) return false;
    for (const member of this.#state.members.values()) {
      if (healthOf(member.id) === 0 || !isWorthWaitingFor(member)) continue;
      if (member.profile.handles.some((each) => each === type || each === '*')) return true;
    }
    return false;
  }

  #leaveLane(id: TaskId): void {
    this.memory.lanes.leave(id, this.#now);
    const task = this.#state.tasks.peek(id);
    if (task?.status === 'pending') this.#options.order.update(task);
  }
}

/** A suspect counts, because a busy agent often misses a heartbeat. One whose slots are all held by hung handlers does not. */
function isWorthWaitingFor({ status, lingering, profile }: Member): boolean {
  return status === 'alive' && lingering.size < profile.slots;
}
