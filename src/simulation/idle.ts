/**
 * Decides when a simulation may skip idle time, and when a wait is deadlocked.
 *
 * A skip is like suspending every machine at once. Ledger time, wall clocks and the test's own timers jump to the next moment at which
 * something is due. Monotonic clocks stand still, so heartbeats and probes go on afterwards as if nothing had happened. Every timer in
 * ledger time therefore fires when it should, but retries and failure detection, which use monotonic time, must have finished first.
 */
import { taskOf, type LedgerEvent } from '../domain/base/events.ts';
import { departureText } from '../domain/divergence/divergence-text.ts';
import { isDiverged } from '../domain/workflows/workflow-state.ts';
import { supportedFormat } from '../domain/formats/format.ts';
import { isEnded, isPresent, type FleetState, type Task } from '../domain/base/state.ts';
import { progressTimeoutOf } from '../domain/base/daemon.ts';
import { counted } from '../lib/counted.ts';
import type { Leader } from '../runtime/leader/leader.ts';
import type { AgentHost, SimulatedHosts } from './hosts.ts';
import type { IdlePolicy, SimulatedWorld } from './world.ts';
import { noteOf } from '../domain/workflows/stored-waits.ts';

/** How long nothing but heartbeats and probes must have happened before a skip, in a healthy fleet. Clients poll every second. */
const QUIET_MS = 1_200;
/** While a handler runs, its agent may be pausing between commits, or waiting for steps. */
const QUIET_RUNNING_MS = 12_000;
/** While a panel has an open seat: longer than the leader waits before it asks again. */
const QUIET_SEATING_MS = 20_000;
/** With any fault: longer than a call's default timeout, the detection of a death, and the wait for a new format. */
const QUIET_FAULTY_MS = 120_000;
/** Without workflows and schedules: a test of anything else sees every warning and backoff at its exact time. */
const QUIET_PLAIN_MS = 600_000;
const TASKS_NAMED_MAX = 5;

export class FleetIdlePolicy implements IdlePolicy {
  readonly quietMsMin: number;
  /** Every fleet that an agent or a client uses. */
  readonly fleets = new Set<string>();
  /** A task has suspended, or a schedule has been set. */
  hasLongWaits = false;
  readonly #world: SimulatedWorld;
  readonly #hosts: SimulatedHosts;

  constructor(world: SimulatedWorld, hosts: SimulatedHosts, skips: boolean) {
    this.quietMsMin = skips ? QUIET_MS : Infinity;
    this.#world = world;
    this.#hosts = hosts;
  }

  quietMs(): number {
    const leaders = [...this.fleets].flatMap((fleet) => this.#leaderOf(fleet) ?? []);
    // Agents measure the time since a daemon's progress in monotonic time.
    if (leaders.some(({ state }) => awaitsProgress(state))) return Infinity;
    const seatings = leaders.map(({ dispatch }) => dispatch.seating);
    // The leader's patience with a silent voter runs in monotonic time.
    if (!this.hasLongWaits || seatings.some(({ awaitsVoter }) => awaitsVoter)) return QUIET_PLAIN_MS;
    const world = this.#world;
    const isCalm =
      Object.values(world.faults).every((rate) => rate === 0) &&
      world.hosts.every((host) => !host.isAlive || (host.isReachable && !host.isPaused));
    if (!isCalm || ![...this.fleets].every((fleet) => this.#isSettled(fleet))) return QUIET_FAULTY_MS;
    if (seatings.some(({ hasOpenSeats }) => hasOpenSeats)) return QUIET_SEATING_MS;
    const agents = [...this.fleets].flatMap((fleet) => this.#running(fleet));
    return agents.some(({ node }) => node?.worker.attempts.count !== 0) ? QUIET_RUNNING_MS : QUIET_MS;
  }

  hasDivergedTasks(): boolean {
    return [...this.fleets].some((fleet) => (this.#leaderOf(fleet)?.state.diverged.size ?? 0) > 0);
  }

  /** Whether one of these events, which the fleet's leader has applied, concerns a task that has not diverged. */
  changesTask(fleet: string, events: readonly LedgerEvent[]): boolean {
    const ids = events.flatMap((event) => taskOf(event) ?? []);
    const diverged = ids.length === 0 ? undefined : this.#leaderOf(fleet)?.state.diverged;
    return ids.some((id) => diverged?.has(id) !== true);
  }

  describe(): string {
    return [...this.fleets].map((fleet) => this.#describe(fleet)).join('; ');
  }

  #running(fleet: string): AgentHost[] {
    return this.#hosts.inFleet(fleet).filter(({ host }) => host.isAlive);
  }

  #leaderOf(fleet: string): Leader | null {
    const leaders = this.#running(fleet).flatMap(({ node }) => node?.elector?.leader ?? []);
    return leaders.length === 1 ? (leaders[0] ?? null) : null;
  }

  /** Whether the fleet has one working leader, whose members are exactly the running agents. */
  #isSettled(fleet: string): boolean {
    const leader = this.#leaderOf(fleet);
    if (leader?.fault !== null || !leader.committer.isSettled) return false;
    const { state, options } = leader;
    // Preemption and a new format both wait in monotonic time.
    if (options.settings.preemptMargin > 0 || state.format < supportedFormat(options.settings)) return false;
    if (leader.directives.owesHandover) return false;
    const members = [...state.members.values()].filter(isPresent);
    const agents = this.#running(fleet);
    const isMember = ({ node }: AgentHost): boolean =>
      node?.worker.isActive === true &&
      members.some(({ incarnation }) => incarnation === node.incarnation) &&
      leader.liveness.stateOf(node.id) !== 'suspect';
    return members.length === agents.length && agents.every(isMember);
  }

  #describe(fleet: string): string {
    const leader = this.#leaderOf(fleet);
    if (leader === null) return `fleet ${fleet} has no leader`;
    if (leader.state.hold !== null) return `fleet ${fleet} is held after a restore until resume('*')`;
    const open = [...leader.state.tasks.values()].filter((task) => !isEnded(task));
    if (open.length === 0) return `fleet ${fleet} has no open task`;
    const named = open.slice(0, TASKS_NAMED_MAX).map((task) => lineOf(task));
    return `fleet ${fleet} has ${counted(open.length, 'open task')}: ${named.join(', ')}`;
  }
}

/** Whether a daemon with `progressTimeoutMs` is running. */
function awaitsProgress({ members, tasks }: FleetState): boolean {
  return [...members.values()].some(
    ({ daemons, held }) =>
      daemons !== undefined &&
      [...held].some((id) => progressTimeoutOf(tasks.get(id)?.spec ?? {}) !== undefined),
  );
}

function lineOf(task: Task): string {
  const { spec, status, durable } = task;
  if (durable?.divergence !== undefined && isDiverged(task))
    return `${spec.type} ${spec.id} has diverged (${departureText(durable.divergence)})`;
  const reason = status === 'pending' ? 'no agent takes it' : noteOf(durable);
  return `${spec.type} ${spec.id} is ${status}${reason === null ? '' : ` (${reason})`}`;
}
