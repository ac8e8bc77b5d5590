/**
 * The agent part of a process: it joins, sends heartbeats, runs work and leaves. Interprets the `agent` chart. Assignments are
 * handled in `assigned-work.ts`, membership requests in `member-requests.ts`.
 */
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { agentMachine } from '../../../actors/agent.ts';
import { patienceMs } from '../../lib/backoff.ts';
import { problem as problemWith, type Problem } from '../../domain/base/errors.ts';
import type { FleetState } from '../../domain/base/state.ts';
import { goodbyeMs } from '../../domain/settings/settings.ts';
import type { Subscription } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { AgentChart } from './membership/agent-chart.ts';
import { Ballots } from './ballots.ts';
import { JoinWait } from './membership/join-wait.ts';
import { AssignedWork, type WorkOptions } from './assigned-work.ts';
import type { Attempts } from './attempts/attempts.ts';
import { heartbeatOf, type HeartbeatSource } from './membership/heartbeat.ts';
import type { RunningAttemptReport } from '../heartbeats/progress.ts';
import { Inbox } from './inbox.ts';
import { Occupancy } from './membership/occupancy.ts';
import {
  MemberRequests,
  type JoinVerdict,
  type MemberRequestsOptions,
} from './membership/member-requests.ts';
import { HeartbeatTimer } from '../heartbeats/heartbeat-timer.ts';
import { RESEND_MS } from '../messaging/inbox-call.ts';
import type { Inspector } from '../messaging/inspector.ts';

export interface WorkerOptions extends WorkOptions, HeartbeatSource {
  readonly machine: typeof agentMachine;
  readonly inspector: Inspector;
  readonly nodeSettings: MemberRequestsOptions['nodeSettings'];
  readonly ownTypes: MemberRequestsOptions['ownTypes'];
  readonly onBelowFloor: MemberRequestsOptions['onBelowFloor'];
  /** Counts the heartbeats of the process, from 1. */
  readonly nextHeartbeatNumber: () => number;
  /** Timeout for joining, or null to wait indefinitely. */
  readonly joinTimeoutMs: number | null;
  /** The leader answered a join, a drain or a leave. */
  readonly onWelcome: MemberRequestsOptions['onWelcome'];
  /** No leader seems to be answering join requests. */
  readonly onNobody: () => void;
  /** The leader has refused a request for this agent's encryption keys. */
  readonly onKeyRefused?: () => void;
  /** The broker had no receiver for a report. */
  readonly onNoResponders: () => void;
  readonly onJoined: () => void;
  /** A heartbeat was due, whether or not it could be sent. */
  readonly onHeartbeat: () => void;
  /** Whether `whileLeading` is running. A leaving agent waits for it as for a task. */
  readonly hasLeaderWork: () => boolean;
  /** The agent has ended: it left, or was refused, replaced or removed. */
  readonly onLeft: (problem: Problem | null) => void;
}

/** Abort reason for handlers that do not finish before the agent leaves. */
const LEAVES = 'the agent leaves';
/** Maximum delay between join requests, which bounds how long joining takes once there is a leader. */
const JOIN_RETRY_MS_MAX = 2_000;
const json = { 'Content-Type': contentTypes.json };

export class Worker {
  readonly attempts: Attempts;
  readonly heartbeatTimer: HeartbeatTimer;
  lastHeartbeat: Uint8Array = new Uint8Array();
  readonly #options: WorkerOptions;
  readonly #chart = new AgentChart();
  readonly #work: AssignedWork;
  readonly #requests: MemberRequests;
  readonly #inbox: Inbox;
  /** Tracks the wait for the first join. */
  #joinWait: JoinWait | null = null;
  readonly #status: Subscription;
  readonly #shown: Subscription;
  #refusal: Problem | null = null;
  #isClosed = false;
  #hasJoined = false;
  /** Consecutive join requests that were postponed. */
  #postponed = 0;
  readonly #occupancy: Occupancy;

  constructor(options: WorkerOptions) {
    this.#options = options;
    const { clock, bus, settings, standing, subjects, id, inspector } = options;
    const chart = this.#chart;
    const isLeading = (): boolean => standing().isLeading;
    const ballots = new Ballots({
      ...options,
      chart,
      subject: subjects.agent('ballot', id),
      reportSubject: subjects.agent('report', id),
    });
    this.#work = new AssignedWork({
      ...options,
      ballots,
      // An idle agent says goodbye at once. An assignment that crosses its goodbye is taken back, so it must not run here too.
      isDraining: () => this.#chart.leaving !== null,
      announceDrain: () => this.#announceDrain(),
      onUnknown: () => {
        this.#chart.send({ type: 'membership.unknown' });
      },
      onChanged: () => {
        // A drain ends only when the leader has answered every report, so every change matters then.
        this.#occupancy.changed(this.#chart.leaving === 'draining');
      },
      onProgress: () => this.heartbeatTimer.soon(),
      onHolding: () => this.heartbeatTimer.now(),
    });
    this.attempts = this.#work.attempts;
    this.#occupancy = this.#createOccupancy();
    this.heartbeatTimer = new HeartbeatTimer({
      clock,
      settings,
      isLeading,
      chart,
      heartbeat: () => {
        this.#heartbeat();
      },
    });
    this.#inbox = new Inbox({ ...options, assignedWork: this.#work });
    this.#requests = new MemberRequests({
      ...options,
      inbox: this.#inbox,
      isActive: () => this.isActive,
      onUpdate: () => this.heartbeatTimer.now(),
    });
    const regions = options.machine
      .provide(this.heartbeatTimer.implementations())
      .provide(ballots.implementations());
    this.#shown = inspector.show(
      'agent',
      chart.create(this.#withLifecycle(regions), inspector.actorOptions('agent')),
    );
    this.#status = bus.onStatus((status) => {
      if (status === 'online') this.#chart.send({ type: 'connection.up' });
      // The leader may have reconnected to another server, which standbys need to know in order to ask about it.
      if (status === 'online' && isLeading()) this.heartbeatTimer.now();
      if (status === 'offline') this.#chart.send({ type: 'connection.lost' });
    });
  }

  /** The state of the chart's `lifecycle` region, for display. */
  get state(): string {
    this.#occupancy.refresh();
    return this.#chart.state;
  }

  /** Whether the agent is a connected member, busy or idle. */
  get isActive(): boolean {
    return this.#chart.level !== null;
  }

  get load(): number {
    return this.#options.condition.load ?? Math.min(1, this.attempts.usedSlots / this.#requests.slots);
  }

  start(): void {
    this.#joinWait = new JoinWait({ ...this.#options, onGivenUp: (why) => this.#giveUp(why) });
    this.#chart.start();
    if (this.#options.bus.isOnline) this.#chart.send({ type: 'connection.up' });
  }

  /** Finishes or hands back its work, then leaves the fleet. Works while disconnected too. */
  leave(why: Problem | null): void {
    if (this.#isClosed) return;
    this.#refusal = why;
    this.#chart.send({ type: 'leave' });
    // With no work to finish, the chart need not wait for the drain to be answered.
    this.#occupancy.say();
  }

  /** Ends the agent with this problem, dropping its work at once. Call when it is no longer a member. */
  expel(problem: Problem): void {
    if (this.#isClosed) return;
    this.#refusal = problem;
    this.#chart.send({ type: 'expelled' });
  }

  /** The part of a heartbeat that the leader reconciles with the ledger. */
  listAttempts(): { running: RunningAttemptReport[]; reportsPending: number } {
    return { running: this.attempts.list(), reportsPending: this.#work.reportsPending };
  }

  /** Call on becoming leader. Standbys probe its inbox and rely on its heartbeats, even before it has joined. */
  led(): void {
    this.#inbox.open('leader');
    this.heartbeatTimer.restart();
  }

  /**
   * Call when the process starts or stops following the ledger. A standby sends heartbeats even before it has joined, because
   * they carry ledger time: without them, a process with a wrong clock could lead on its own wall clock.
   */
  standbyChanged(): void {
    if (this.#options.standing().isStandby) this.heartbeatTimer.restart();
    else this.heartbeatTimer.now();
  }

  /** Call when the replica has applied a live entry, which may have commits of this agent. */
  readEntry({ tasks }: FleetState): void {
    if (this.attempts.count > 0) this.#work.answerFrom(tasks);
  }

  leaderWorkReturned(): void {
    this.#occupancy.changed(this.#chart.leaving === 'draining');
  }

  /** Aborts its handlers, and stops without reporting them. `saysGoodbye`: asks the leader once to take its tasks back. */
  abandon(reason: string, { saysGoodbye }: { readonly saysGoodbye: boolean }): void {
    this.attempts.abortAll(reason);
    if (saysGoodbye)
      this.#requests.ask(
        'leave',
        () => false,
        () => undefined,
      );
    this.close();
  }

  /** Sends the changed profile to the leader, now or as soon as the agent is a connected member. */
  update(): void {
    this.#requests.update();
  }

  /** Call with the term of a leader's directives. */
  heardOf(term: number): void {
    this.#requests.heardOf(term);
  }

  /** Stops without notifying the fleet, like a killed process. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#occupancy.close();
    this.#status.close();
    this.#shown.close();
    this.#stopWorking();
    this.#work.close();
    this.#requests.close();
    this.#chart.stop();
  }

  #withLifecycle(machine: typeof agentMachine): typeof agentMachine {
    const { settings, random } = this.#options;
    return machine.provide({
      actions: {
        requestJoin: () => {
          this.#work.sendResults();
          // The leader assigns tasks in the entry of the join, so it must know the versions by then.
          if (
            this.#options.versions?.some(
              ({ version, higher }) => version > FIRST_VERSION || higher !== undefined,
            ) === true
          )
            this.#heartbeat();
          this.#requests.join((verdict) => {
            this.#joinAnswered(verdict);
          });
        },
        startWorking: () => {
          this.#startWorking();
        },
        stopWorking: () => {
          this.#stopWorking();
          // The result of a handler that is still running could no longer be reported.
          this.attempts.abortAll(this.#refusal?.message ?? LEAVES);
          this.#options.onLeft(this.#refusal);
        },
        announceDrain: () => this.#announceDrain(),
        handBack: () => {
          this.attempts.handBack(LEAVES);
        },
        requestLeave: () => {
          this.#requests.ask(
            'leave',
            () => this.#chart.leaving === 'goodbye',
            () => {
              this.#chart.send({ type: 'leave.answered' });
            },
          );
        },
      },
      delays: {
        joinRetry: () => {
          const pace = { baseMs: RESEND_MS / 2, maxMs: JOIN_RETRY_MS_MAX };
          return patienceMs({ ...pace, tries: this.#postponed, randomness: () => random.next() });
        },
        leaveWork: settings.leaveGraceMs - goodbyeMs(settings),
        leavePatience: goodbyeMs(settings),
      },
    });
  }

  #announceDrain(): void {
    this.#requests.ask(
      'drain',
      () => this.#chart.leaving === 'draining',
      () => {
        this.#work.drained();
      },
    );
  }

  #joinAnswered(verdict: JoinVerdict): void {
    switch (verdict.kind) {
      case 'accepted':
        this.#postponed = 0;
        this.#chart.send({ type: 'join.accepted' });
        this.#options.onJoined();
        break;
      case 'postponed':
        this.#postponed += 1;
        this.#joinWait?.postponed(verdict.by);
        // One timeout may be a busy leader. Repeated ones count as no leader, since a wildcard subscriber suppresses
        // no-responders.
        if (verdict.by === 'timeout' && this.#postponed > 1) this.#options.onNobody();
        this.#chart.send({ type: 'join.postponed' });
        break;
      case 'refused':
        this.#refused(verdict.problem);
        break;
    }
  }

  #refused(problem: Problem): void {
    if (!this.#hasJoined) {
      this.#refusal = problem;
      this.#chart.send({ type: 'join.refused' });
    } else {
      // A refused rejoin: an operator removed this agent, or another process took its id while it was away.
      this.expel(problem.code === 'REMOVED' ? problem : problemWith('REPLACED', problem.message));
    }
  }

  /** Called when `joinTimeoutMs` has passed. */
  #giveUp(why: Problem): void {
    if (this.#isClosed) return;
    this.#refusal = why;
    // A disconnected agent has no join request pending, so it leaves instead.
    this.#chart.send({ type: this.#chart.isJoining ? 'join.refused' : 'leave' });
  }

  #startWorking(): void {
    this.#hasJoined = true;
    this.#joinWait?.end();
    this.#inbox.open('member');
    this.#requests.tellIfDue();
    this.#occupancy.say();
  }

  #stopWorking(): void {
    this.#joinWait?.end();
    this.#work.stop();
    this.#inbox.close();
  }

  #createOccupancy(): Occupancy {
    return new Occupancy({
      clock: this.#options.clock,
      load: () => {
        const running =
          this.#chart.leaving === 'draining'
            ? this.attempts.count + this.#work.unanswered + Number(this.#options.hasLeaderWork())
            : this.attempts.usedSlots;
        return { running, slots: this.#requests.slots };
      },
      chart: this.#chart,
    });
  }

  #heartbeat(): void {
    const { bus, subjects, id } = this.#options;
    const { announcedMs: intervalMs, lagMs } = this.heartbeatTimer;
    const heartbeat = heartbeatOf(this.#options, {
      number: this.#options.nextHeartbeatNumber(),
      load: this.load,
      intervalMs,
      lagMs,
      state: this.state,
      steps: this.attempts.listSteps(),
      sources: this.attempts.actors.readings(),
      ...this.listAttempts(),
      holding: this.#work.holding,
      voting: this.#work.voting,
    });
    this.lastHeartbeat = encode(heartbeat, 'json');
    bus.publish({ subject: subjects.agent('heartbeat', id), data: this.lastHeartbeat, headers: json });
    this.#options.onHeartbeat();
  }
}
