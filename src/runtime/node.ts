/** Wires up one process of a fleet: an agent and, if it is electable, an elector. */
import { removalOf } from '../domain/members/decide-members.ts';
import { problem as problemWith, problemOf, type Problem } from '../domain/base/errors.ts';
import type { Profile } from '../domain/base/events.ts';
import type { OwnProfile } from '../domain/base/slots.ts';
import type { AgentId, Incarnation } from '../domain/base/ids.ts';
import { scoreOf } from '../domain/leadership/score.ts';
import { goodbyeMs, type Settings } from '../domain/settings/settings.ts';
import type { Ports, Subscription, TimerHandle } from '../ports.ts';
import { Elector } from './election/elector.ts';
import { agentPorts, type AgentHooks } from './ledger/agent-ports.ts';
import { whyCannotFollow } from './heartbeats/max-payload.ts';
import { Inspector } from './messaging/inspector.ts';
import { DirectiveWatch } from './heartbeats/directive-watch.ts';
import { Rejections } from './messaging/rejections.ts';
import { Roster } from './heartbeats/roster.ts';
import { holdsKey } from '../domain/base/key-ids.ts';
import { AttemptCounts } from './agent/attempts/attempt-counts.ts';
import { openDiscovery } from './agent/discovery.ts';
import type { Condition, Standing } from './agent/membership/heartbeat.ts';
import { belowFloor } from './agent/membership/format-floor.ts';
import { RestoreWatch } from './agent/membership/restore-watch.ts';
import { LeaderWork } from './agent/leader-work.ts';
import { Worker } from './agent/worker.ts';
import type { AgentDependencies } from './messaging/dependencies.ts';
import { defaultCharts, type NodeCharts } from './node-charts.ts';
import type { NodeOptions } from './node-options.ts';
import { OwnTypes } from './agent/membership/own-types.ts';
import { tokenOffsetOf } from '../domain/restores/tokens.ts';
import { NodeSettings } from './messaging/node-settings.ts';
import { brokerLimitOf } from './messaging/sealing.ts';

export { defaultCharts, type NodeCharts, type NodeOptions };

/** Dependencies shared by the agent and the elector. */
interface Shared extends NodeOptions, Ports, AgentDependencies {
  readonly inspector: Inspector;
  readonly nodeSettings: NodeSettings;
  readonly hasWhileLeading: boolean;
  /** Called with the term of a message from a current or former leader, and an entry that this leader had committed. */
  readonly onTerm: (term: number, sequence?: number) => void;
  readonly onBelowFloor: (format: number) => void;
}

const RESTORED = 'the ledger lacks entries that this agent has seen: it was restored from an older backup';

export class FleetNode {
  readonly id: AgentId;
  /** Replaced when the agent joins a restored or different ledger. */
  worker: Worker;
  /** Use these for anything else that the process sends as this agent. */
  readonly ports: Ports;
  elector: Elector | null;
  readonly condition: Condition = { health: 1, load: null };
  readonly #options: NodeOptions;
  readonly #roster: Roster | null;
  readonly #directiveWatch: DirectiveWatch;
  readonly #leaderWork: LeaderWork | null;
  readonly #restoreWatch: RestoreWatch;
  #shared: Shared;
  readonly #bus: Subscription;
  readonly #impairment: Subscription;
  readonly #counts: AttemptCounts;
  /** Opened on the first join. */
  #discovery: Subscription | null = null;
  #profile: OwnProfile;
  #heartbeats = 0;
  #hasJoined = false;
  /** Timers that end the node even if it has not finished leaving. */
  readonly #deadlines: TimerHandle[] = [];
  /** Monotonic deadline for leaving, or null. */
  #leavesBy: number | null = null;
  /** The fatal error, if any. The last heartbeat carries it so that operators can see why the agent ended. */
  #brokenBy: string | null = null;
  #isEnded = false;

  constructor(given: NodeOptions) {
    const nodeSettings = new NodeSettings(given, given.profile.electable);
    const own = { ...given, settings: nodeSettings.current, nodeSettings };
    const options = { ...own, ports: agentPorts(own, this.#hooks()) };
    this.ports = options.ports;
    this.#options = options;
    const { ports, log, profile } = options;
    this.id = options.id;
    this.#counts = new AttemptCounts({ isPrivate: holdsKey(given.ports.bus.sealing?.keyIds) });
    const incarnation = ports.random.id() as Incarnation;
    this.#profile = profile;
    const rejections = new Rejections(ports.clock, log);
    const dependencies = { ...options, ...ports, incarnation, rejections };
    const inspector = new Inspector(dependencies);
    this.#restoreWatch = new RestoreWatch({
      clock: ports.clock,
      askLeader: () => this.worker.update(),
      onRestored: () => this.#restored(),
    });
    this.#directiveWatch = new DirectiveWatch({
      ...dependencies,
      term: () => this.#restoreWatch.term,
      onClaim: (directives) => {
        this.#restoreWatch.claimed(directives);
        this.worker.heardOf(directives.term);
      },
      // Do not adopt the term of leader directives: any electable agent can claim any term, and the effect would be permanent.
      onDirectives: (directives, from) => {
        this.worker.heartbeatTimer.tell(directives.heartbeatIntervalMs);
        nodeSettings.follow(directives.settings);
        this.#becomeUnelectable(whyCannotFollow(directives, brokerLimitOf(ports.bus)));
        this.elector?.ledgerTime.confirm(directives.ledgerAt);
        this.elector?.obey(directives, from);
      },
    });
    const shared: Shared = {
      ...dependencies,
      inspector,
      hasWhileLeading: options.whileLeading !== undefined,
      onTerm: (term, sequence) => this.#restoreWatch.saw(term, sequence),
      onBelowFloor: (format) => this.leave(belowFloor(options.subjects.fleet, format)),
    };
    this.#shared = shared;
    const presumedMs = (): number => this.worker.heartbeatTimer.directedMs;
    this.#roster = profile.electable ? new Roster({ ...shared, presumedMs }) : null;
    this.elector = this.#roster === null ? null : this.#createElector(shared, this.#roster);
    this.worker = this.#createWorker(shared);
    this.#leaderWork = this.#createLeaderWork(shared);
    this.#bus = ports.bus.onStatus((status) => {
      if (status === 'lameDuck') this.elector?.lameDuck();
      // The node unsubscribes before its own connection is closed, so this close is unexpected.
      if (status === 'closed') this.#lose();
    });
    this.#impairment = ports.bus.onImpaired((problem) => this.#giveUp(problem));
  }

  /** An agent that cannot lead takes a new one when it joins a restored or different ledger. */
  get incarnation(): Incarnation {
    return this.#shared.incarnation;
  }

  get score(): number {
    return scoreOf({
      priority: this.#profile.priority,
      health: this.condition.health,
      load: this.worker.load,
    });
  }

  /** Whether the agent has ever joined. */
  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /** Those in force, which follow the fleet's. */
  get settings(): Settings {
    return this.#options.settings;
  }

  get profile(): Profile {
    return this.#profile;
  }

  /** Highest term seen, or 0. For display only: it includes the unverified term of leader directives. */
  get term(): number {
    return Math.max(this.#restoreWatch.term, this.#directiveWatch.last?.term ?? 0);
  }

  get isLeader(): boolean {
    return this.elector?.isLeading ?? false;
  }

  start(): void {
    this.elector?.start();
    this.worker.start();
  }

  update(changes: Partial<Profile>): void {
    const { pools: _, hasDefaultSlots: __, ...unpooled } = this.#profile;
    // Slots that are given are for all types.
    this.#profile = { ...(changes.slots === undefined ? this.#profile : unpooled), ...changes };
    this.worker.update();
  }

  /** Monotonic time by which the node will have ended, even without NATS. Null until `leave` is called. */
  get leavesBy(): number | null {
    return this.#leavesBy;
  }

  /**
   * Finishes or hands back its work, resigns if it leads, and ends, all within `leaveGraceMs`. Then calls `onEnded` with `why`,
   * which is null for an ordinary leave.
   */
  leave(why: Problem | null = null): void {
    if (this.#isEnded || this.#leavesBy !== null) return;
    const { ports, settings } = this.#options;
    this.#leavesBy = ports.clock.now() + settings.leaveGraceMs;
    this.#endWithin(settings.leaveGraceMs, why);
    this.worker.leave(why);
    this.#leaderWork?.update();
  }

  /** Stops without notifying the fleet, like a killed process. */
  close(): void {
    this.#isEnded = true;
    for (const timer of this.#deadlines) this.#options.ports.clock.clearTimeout(timer);
    this.#leaderWork?.close();
    this.worker.close();
    this.elector?.close();
    this.#roster?.close();
    this.#directiveWatch.close();
    this.#shared.inspector.close();
    this.#discovery?.close();
    this.#bus.close();
    this.#impairment.close();
  }

  #hooks(): AgentHooks {
    const followed = () => (this.elector?.isStandby === true ? this.elector.replica.state : null);
    return {
      genesis: () => followed()?.genesis ?? null,
      onSwitched: () => {
        this.#restoreWatch.forget();
        this.#restoreWatch.saw(followed()?.term ?? 0);
        this.#startOver('the fleet has another ledger');
      },
      announce: (silenceMs) => this.worker.heartbeatTimer.announce(silenceMs),
      isSoleLeader: () => this.isLeader && this.term <= (this.elector?.replica.state.term ?? 0),
      halt: (reason) => {
        if (this.#isEnded) return false;
        this.worker.attempts.abortAll(reason);
        this.close();
        return true;
      },
    };
  }

  #restored(): void {
    // Before its first join, an agent has only overheard leaders, and may have heard one whose ledger is gone.
    if (!this.#hasJoined) return;
    if (this.elector === null) {
      this.#options.log.warn({}, `${RESTORED}; the agent drops its work, and joins again`);
      this.#startOver('the ledger was restored from a backup');
    } else this.#broken(problemWith('LEDGER_BROKEN', `${RESTORED}; restart the agent to use it`));
  }

  /**
   * Replaces the worker, whose attempts, reports and caches belong to a history that the ledger does not have. Under a new incarnation,
   * the leader accepts nothing from the old worker, and takes back what it had assigned to it. An elector cannot change its incarnation,
   * and needs no new one, because it only gets here with a ledger that has not known it.
   */
  #startOver(reason: string): void {
    if (!this.#hasJoined) return;
    const { clock, random } = this.ports;
    const old = this.worker;
    // Deferred, because the old worker may be in the middle of a message.
    clock.setTimeout(() => {
      if (this.worker !== old || this.#isEnded || this.#leavesBy !== null) return;
      old.abandon(reason, { saysGoodbye: this.elector === null });
      this.#discovery?.close();
      this.#discovery = null;
      if (this.elector === null) {
        this.#shared.inspector.close();
        const dependencies = { ...this.#shared, incarnation: random.id() as Incarnation };
        this.#shared = { ...dependencies, inspector: new Inspector(dependencies) };
      }
      this.#shared.nodeSettings.startOver();
      this.elector?.leader?.reviewSettings();
      this.worker = this.#createWorker(this.#shared);
      this.worker.start();
      if (this.elector?.isStandby === true) this.worker.standbyChanged();
      if (this.isLeader) this.worker.led();
    }, 0);
  }

  /** Stops following the ledger when its entries are too large for this agent's leaf node and would disconnect it from the hub. */
  #becomeUnelectable(reason: string | null): void {
    if (reason === null || this.elector === null || this.elector.leader !== null) return;
    this.#options.log.error({}, reason);
    this.elector.close();
    this.elector = null;
    this.#roster?.close();
    this.update({ electable: false });
  }

  #createElector(shared: Shared, roster: Roster): Elector {
    const machines = this.#options.charts ?? defaultCharts;
    return new Elector({
      ...shared,
      charts: machines.tables,
      machines,
      roster,
      score: () => this.score,
      directedIntervalMs: () => this.worker.heartbeatTimer.directedMs,
      directedSetbacks: () => this.#directiveWatch.last?.setbacks ?? 0,
      directiveWatch: this.#directiveWatch,
      ownAttempts: () => this.worker.listAttempts(),
      hasJoined: () => this.worker.isActive,
      onBroken: (error) => this.#broken(problemOf(error)),
      onStandby: () => this.worker.standbyChanged(),
      onLiveEntry: (state) => this.worker.readEntry(state),
      onLeading: () => this.worker.led(),
      onLeadershipChanged: () => this.#leaderWork?.update(),
      onRemoved: () => this.worker.expel(problemWith('REMOVED', removalOf(this.id))),
    });
  }

  #createWorker(shared: Shared): Worker {
    const { charts, joinTimeoutMs, onJoined } = this.#options;
    return new Worker({
      ...shared,
      machine: (charts ?? defaultCharts).agent,
      profile: () => this.#profile,
      ownTypes: new OwnTypes(shared.types ?? []),
      condition: this.condition,
      standing: () => this.#standing(),
      ledgerAt: () => this.#ledgerAt(),
      counts: this.#counts,
      appends: () => this.elector?.leader?.committer.appendTimes.figures() ?? null,
      deaf: (max) => this.elector?.leader?.liveness.deaf(max) ?? [],
      failingAgents: () => this.elector?.leader?.queries.failingAgents() ?? [],
      withheldSlots: () => this.elector?.leader?.placement.withheldSlots() ?? [],
      problems: () => this.elector?.leader?.workHealth.check() ?? [],
      capacity: () => this.elector?.leader?.capacityWatch.capacity ?? null,
      streamCapacity: () => this.elector?.leader?.values.keeper.capacity ?? null,
      ledgerRoundTripMs: () => this.elector?.leader?.ledgerRoundTripMs,
      isStateOversized: () => this.elector?.snapshotter.isStateOversized === true,
      snapshotError: () => this.elector?.snapshotter.error ?? null,
      term: () => this.#restoreWatch.term,
      onLoneCommit: () => this.elector?.replica.hurry(),
      onNoResponders: () => this.elector?.doubtLeader(),
      nextHeartbeatNumber: () => ++this.#heartbeats,
      onHeartbeat: () => {
        if (this.#hasJoined) this.#directiveWatch.checkContact(this.isLeader);
      },
      joinTimeoutMs: this.#hasJoined ? null : (joinTimeoutMs ?? null),
      hasLeaderWork: () => this.#leaderWork?.isRunning === true,
      onWelcome: (reply, askedAt) => {
        this.worker.heartbeatTimer.tell(reply.heartbeatIntervalMs);
        shared.nodeSettings.follow(reply.settings);
        if (reply.hasSettings === true) {
          shared.nodeSettings.ownStored();
          this.elector?.leader?.reviewSettings();
        }
        this.#restoreWatch.confirmed(reply, askedAt);
        this.elector?.ledgerTime.synchronize(reply.ledgerAt, this.ports.clock.now() - askedAt);
        this.elector?.led();
      },
      onNobody: () => {
        this.elector?.nobodyLeads();
      },
      onKeyRefused: () => this.elector?.keyRefused(),
      onJoined: () => {
        if (this.#brokenBy !== null) return;
        this.#hasJoined = true;
        if (this.elector !== null) this.ports.ledger.expect?.();
        this.#discovery ??= openDiscovery({
          ...shared,
          standing: () => this.#standing(),
          isElectable: this.elector !== null,
          term: () => this.term,
          worker: this.worker,
          counts: this.#counts,
        });
        onJoined?.();
        this.#leaderWork?.update();
      },
      onLeft: (problem) => this.#resignAndEnd(problem),
    });
  }

  #createLeaderWork({ whileLeading: run, ...shared }: Shared): LeaderWork | null {
    if (run === undefined) return null;
    const leadership = () => {
      const leader = this.isLeader && this.worker.isActive ? this.elector?.leader : null;
      if (leader === null || leader === undefined || leader.state.hold !== null) return null;
      const { term } = leader.state;
      const fencingToken = leader.state.fencingToken + tokenOffsetOf(leader.state);
      return { term, fencingToken, confirm: (done: () => void) => leader.verify(done) };
    };
    return new LeaderWork({ ...shared, run, leadership, onReturned: () => this.worker.leaderWorkReturned() });
  }

  #standing(): Standing {
    return {
      isLeading: this.elector?.isLeading ?? false,
      isStandby: this.elector?.isStandby ?? false,
      lacksDirectory: this.elector?.lacksDirectory ?? false,
      fault: this.#brokenBy ?? this.elector?.fault ?? null,
      sequence: this.elector?.replica.state.sequence ?? 0,
      replica: this.elector?.replica.state ?? null,
      ledgerAt: this.#ledgerAt(),
    };
  }

  #ledgerAt(): number | null {
    return this.elector?.ledgerTime.isAnchored === true ? this.elector.ledgerTime.now() : null;
  }

  #resignAndEnd(problem: Problem | null): void {
    if (this.elector === null) {
      this.#end(problem);
      return;
    }
    // Without NATS the handover cannot finish, so limit the wait.
    this.#endWithin(goodbyeMs(this.#options.settings), problem);
    this.elector.withdraw(() => this.#end(problem));
  }

  #endWithin(ms: number, problem: Problem | null): void {
    const end = (): void => this.#end(problem);
    this.#deadlines.push(this.#options.ports.clock.setTimeout(end, ms));
  }

  /** The ledger is unusable until an operator intervenes. */
  #broken(problem: Problem): void {
    this.#brokenBy = problem.message;
    this.worker.heartbeatTimer.now();
    this.#end(problem);
  }

  /** This process is missing messages and cannot tell which, so it must neither lead nor hold tasks. */
  #giveUp(problem: Problem): void {
    if (this.#brokenBy !== null) return;
    this.#brokenBy = problem.message;
    this.worker.heartbeatTimer.now();
    this.worker.attempts.abortAll(problem.message);
    this.#resignAndEnd(problem);
  }

  /** The bus has closed permanently. */
  #lose(): void {
    const lost = problemWith('NO_NATS', 'the connection to NATS was closed');
    this.worker.attempts.abortAll(lost.message);
    this.#end(lost);
  }

  #end(problem: Problem | null): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    // Deferred, because the chart that triggered this is still in a transition.
    this.#options.ports.clock.setTimeout(() => {
      this.close();
      this.#options.onEnded?.(problem);
    }, 0);
  }
}
