/**
 * Finds tasks that wait although no pause or limit holds them and a capable agent has a free slot. It looks only at the first task of
 * each queue, so its cost does not grow with the backlog.
 */
import { duration } from '../../../lib/duration.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import { pauseOfTask } from '../../../domain/pauses/pauses.ts';
import { readySince } from '../../../domain/tasks/ready-since.ts';
import { emptiedFor, waitingAloneOn } from '../../../domain/tasks/running-alone.ts';
import { type FleetState, type Member, type Task } from '../../../domain/base/state.ts';
import { requirementOf } from '../../../domain/placement/eligibility/requirement.ts';
import { commandText, nameList, type WorkFinding } from '../../../domain/base/work-problems.ts';
import {
  abilityOf,
  type Ability,
  type Announcements,
} from '../../../domain/placement/eligibility/ability.ts';
import { takesNow } from '../../../domain/placement/eligibility/rules.ts';
import { obstaclesOf } from '../../../domain/placement/explain/verdicts.ts';
import { freeFor, freeIn, poolOf, poolsInUse, type SlotPool } from '../../../domain/base/slots.ts';

/** Minimum wait before a task can count as starved. */
const WAITED_MS = 120_000;
/** A slot must also have been free at every check for this long: in a moving backlog, slots are often free for an instant. */
const FREE_MS = 30_000;
/** Long-waiting tasks that one check compares with the agents. */
const CANDIDATES_MAX = 1_000;

export interface StarvedTasksOptions extends Announcements {
  readonly fleet: string;
  readonly state: FleetState;
  /** The first task of each queue, unless a limit holds it. */
  readonly queueHeads: () => Iterable<Task>;
  /** As the leader sees the member: alive, suspect, draining, dead or left. */
  readonly memberState: (id: AgentId) => string;
}

/** Agents with the same handlers and capabilities. */
interface AgentGroup {
  readonly ability: Ability;
  hasAlive: boolean;
  /** For each state and pool, one member that has a free slot. */
  readonly alive: Partial<Record<SlotPool, Member>>;
  readonly draining: Partial<Record<SlotPool, Member>>;
}

interface Starved {
  readonly task: Task;
  readonly member: Member;
  readonly waitedMs: number;
}

export class StarvedTasks {
  readonly #options: StarvedTasksOptions;
  /** Monotonic time since which each task was seen waiting beside a free slot. */
  #freeSince = new Map<Task, number>();

  constructor(options: StarvedTasksOptions) {
    this.#options = options;
  }

  /** `now`: monotonic. `at`: ledger time. */
  check(now: number, at: number): WorkFinding | null {
    const before = this.#freeSince;
    this.#freeSince = new Map();
    const candidates = this.#candidates(at);
    if (candidates.length === 0) return null;
    const groups = this.#groups(this.#options.state.members.values());
    const starved: Starved[] = [];
    for (const task of candidates) {
      const member =
        emptiedFor(this.#options.state, task) ?? freeAgentFor(task, this.#groupsFor(task, groups));
      if (member === null || freeFor(member, task.spec.type) < 0) continue;
      const since = before.get(task) ?? now;
      this.#freeSince.set(task, since);
      if (now - since >= FREE_MS)
        starved.push({ task, member, waitedMs: at - readySince(this.#options.state, task) });
    }
    return this.#problemOf(starved.sort((a, b) => b.waitedMs - a.waitedMs));
  }

  #candidates(at: number): Task[] {
    const found: Task[] = [];
    for (const task of this.#waiting()) {
      if (at - readySince(this.#options.state, task) < WAITED_MS) continue;
      if (pauseOfTask(this.#options.state, task.spec) === undefined) found.push(task);
      if (found.length >= CANDIDATES_MAX) break;
    }
    return found;
  }

  *#waiting(): Iterable<Task> {
    const { state, queueHeads } = this.#options;
    for (const member of state.members.values()) {
      const task = waitingAloneOn(state, member);
      if (task !== null) yield task;
    }
    yield* queueHeads();
  }

  /** Narrows `all` to the agent that the task is for, if it names one. */
  #groupsFor({ spec }: Task, all: readonly AgentGroup[]): readonly AgentGroup[] {
    if (spec.options?.agent === undefined) return all;
    const member = this.#options.state.members.get(spec.options.agent as AgentId);
    return this.#groups(member === undefined ? [] : [member]);
  }

  #groups(members: Iterable<Member>): AgentGroup[] {
    const { memberState } = this.#options;
    const groups = new Map<string, AgentGroup>();
    for (const member of members) {
      const seen = memberState(member.id);
      if (seen !== 'alive' && seen !== 'draining') continue;
      const ability = abilityOf(member, this.#options);
      const group = getOrMake(groups, ability.key, (): AgentGroup => ({
        ability,
        hasAlive: false,
        alive: {},
        draining: {},
      }));
      group.hasAlive ||= seen === 'alive';
      for (const pool of poolsInUse(member.profile))
        if (freeIn(member, pool) > 0) group[seen][pool] ??= member;
    }
    return [...groups.values()];
  }

  #problemOf(starved: readonly Starved[]): WorkFinding | null {
    const [worst] = starved;
    if (worst === undefined) return null;
    const { task, member, waitedMs } = worst;
    const types = [...new Set(starved.map((each) => each.task.spec.type))];
    const others = types.length === 1 ? '' : `; so have tasks of ${nameList(types.slice(1))}`;
    const { why, remedy } = this.#diagnosis(task, member);
    return {
      subject: task.spec.type,
      names: [member.id, ...types],
      count: types.length,
      text: `a task of type \`${task.spec.type}\` has waited ${duration(waitedMs)} although agent \`${member.id}\` has a free slot (${why})${others}`,
      remedy,
    };
  }

  #diagnosis(task: Task, member: Member): { readonly why: string; readonly remedy: string } {
    const { fleet } = this.#options;
    if (member.status === 'draining') {
      const remedy = `start another agent for these tasks, or run ${commandText(fleet, `resume ${member.id}`)}`;
      return { why: 'the agent is draining', remedy };
    }
    const details = `${commandText(fleet, `explain ${task.spec.id}`)} has the details`;
    if (member.apart !== null) {
      const remedy = `start another agent, or cancel task ${member.apart}; ${details}`;
      return { why: 'the agent is reserved for a task that must run alone', remedy };
    }
    const [obstacle] = obstaclesOf(member, requirementOf(task), {
      ...this.#options,
      stateOf: ({ status }) => status,
    });
    if (obstacle === undefined)
      return { why: 'the task is not placed there', remedy: `start another agent; ${details}` };
    return { why: `the agent ${obstacle.text}`, remedy: `${obstacle.remedy}; ${details}` };
  }
}

/** Draining is deliberate, so a draining agent counts only if no other agent could ever run the task. So does a retired one. */
function freeAgentFor(task: Task, groups: readonly AgentGroup[]): Member | null {
  const requirement = requirementOf(task);
  const able = groups.filter(({ ability }) => takesNow(ability, requirement));
  const unretired = able.filter(({ ability }) => !ability.isRetired);
  const capable = unretired.some(({ hasAlive }) => hasAlive) ? unretired : able;
  const state = capable.some(({ hasAlive }) => hasAlive) ? 'alive' : 'draining';
  return capable.flatMap((group) => group[state][poolOf(group.ability, requirement.type)] ?? [])[0] ?? null;
}
