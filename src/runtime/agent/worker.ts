/**
 * The part of a process that is an agent: it joins, beats, works, and leaves. Interprets the `agent` chart. What it is given to
 * do is in `assigned-work.ts`, what it says to its leader about its membership in `member-requests.ts`.
 */
import { createActor, type ActorRefFrom } from 'xstate';
import type { AgentEvent, agentMachine } from '../../../actors/agent.ts';
import { patienceMs } from '../../lib/backoff.ts';
import { problem as problemWith, type Problem } from '../../domain/model/errors.ts';
import { goodbyeMs } from '../../domain/settings/settings.ts';
import type { Subscription, Random } from '../../ports.ts';
import type { JoinReply } from '../../wire/answers.ts';
import { contentTypes, encode } from '../../wire/codec.ts';
import { JoinWait } from './join-wait.ts';
import { AssignedWork, type WorkOptions } from './assigned-work.ts';
import type { Attempts } from './attempts.ts';
import { heartbeatOf, type HeartbeatSource } from './heartbeat.ts';
import { Inbox } from './inbox.ts';
import { Occupancy } from './occupancy.ts';
import { MemberRequests, type JoinVerdict } from './member-requests.ts';
import { HeartbeatTimer } from '../heartbeats/heartbeat-timer.ts';
import { RESEND_MS } from '../messaging/inbox-call.ts';
import type { Inspector } from '../messaging/inspector.ts';
import { nameOf } from '../messaging/chart-record.ts';

export interface WorkerOptions extends WorkOptions, HeartbeatSource {
  readonly random: Random;
  readonly machine: typeof agentMachine;
  readonly inspector: Inspector;
  /** How long it waits to be let in; null: for as long as it takes. */
  readonly joinTimeoutMs: number | null;
  /** The leader answered a join, a drain or a leave. */
  readonly onWelcome: (reply: JoinReply) => void;
  /** Nobody answers for the fleet. */
  readonly onNobody: () => void;
  readonly onJoined: () => void;
  /** It is over: left, refused, replaced, or removed. */
  readonly onLeft: (problem: Problem | null) => void;
}

/** What a handler is told that cannot finish in time. */
const LEAVES = 'the agent leaves';
/** Whoever waits to be let in is in so long after there is a leader, at the latest. */
const JOIN_RETRY_MS_MAX = 2_000;
const json = { 'Content-Type': contentTypes.json };

export class Worker {
  readonly attempts: Attempts;
  readonly heartbeatTimer: HeartbeatTimer;
  lastBeat: Uint8Array = new Uint8Array();
  readonly #options: WorkerOptions;
  readonly #actor: ActorRefFrom<typeof agentMachine>;
  readonly #work: AssignedWork;
  readonly #requests: MemberRequests;
  readonly #inbox: Inbox;
  /** While it waits to be let in for the first time. */
  #joinWait: JoinWait | null = null;
  readonly #status: Subscription;
  #refusal: Problem | null = null;
  #isClosed = false;
  #hasJoined = false;
  /** Times in a row that it asked to be let in, and was not. */
  #postponed = 0;
  readonly #occupancy: Occupancy;
  /** Sent so far. */
  #beats = 0;

  constructor(options: WorkerOptions) {
    this.#options = options;
    const { clock, bus, settings, standing } = options;
    const isLeading = (): boolean => standing().isLeading;
    this.#work = new AssignedWork({
      ...options,
      isDraining: () => this.#isLeaving('draining'),
      onUnknown: () => {
        this.#tell({ type: 'membership.unknown' });
      },
      onChanged: () => {
        // Who leaves is done when the leader has what came of its work: it waits for each answer.
        this.#occupancy.changed(this.#isLeaving('draining'));
      },
      onProgress: () => {
        this.heartbeatTimer.soon();
      },
    });
    this.attempts = this.#work.attempts;
    this.#occupancy = this.#createOccupancy();
    this.heartbeatTimer = new HeartbeatTimer({
      clock,
      ownIntervalMs: settings.heartbeatIntervalMs,
      isLeading,
      beat: () => {
        this.#beat();
      },
    });
    this.#inbox = new Inbox({ ...options, assignedWork: this.#work });
    this.#requests = new MemberRequests({
      ...options,
      inbox: this.#inbox,
      isActive: () => this.isActive,
      onUpdate: () => this.heartbeatTimer.now(),
    });
    this.#actor = createActor(this.#logic(), { clock });
    options.inspector.show('agent', this.#actor);
    this.#status = bus.onStatus((status) => {
      if (status === 'online') this.#tell({ type: 'connection.up' });
      // Perhaps to another server: who watches the leader asks that one about it.
      if (status === 'online' && isLeading()) this.heartbeatTimer.now();
      if (status === 'offline') this.#tell({ type: 'connection.lost' });
    });
  }

  /** State of the chart, for people. */
  get state(): string {
    return nameOf(this.#actor.getSnapshot().value);
  }

  /** Works, or waits for work, as a member. */
  get isActive(): boolean {
    return this.#is('active');
  }

  get load(): number {
    return this.#options.condition.load ?? Math.min(1, this.attempts.count / this.#options.profile().slots);
  }

  start(): void {
    this.#joinWait = new JoinWait({ ...this.#options, onGivenUp: (why) => this.#giveUp(why) });
    this.#actor.start();
    if (this.#options.bus.isOnline) this.#tell({ type: 'connection.up' });
  }

  /** Finishes its work or hands it back, and says goodbye; connected or not. */
  leave(why: Problem | null): void {
    if (this.#isClosed) return;
    this.#refusal = why;
    this.#tell({ type: 'leave' });
    // Who has nothing to finish does not wait for an answer.
    this.#occupancy.say();
  }

  /** It is no member any more: drops its work at once, and ends with this problem. */
  expel(problem: Problem): void {
    if (this.#isClosed) return;
    this.#refusal = problem;
    this.#tell({ type: 'expelled' });
  }

  /** Leads from now on: others probe it, also before it has joined, and judge it by its beats. */
  led(): void {
    this.#inbox.open();
    this.heartbeatTimer.restart();
  }

  /**
   * It follows the ledger now, or does no more. Who follows it knows the ledger's time, and says so also before it is let
   * in: a process with a wrong clock that heard nobody would lead by its own.
   */
  standbyChanged(): void {
    if (this.#actor.getSnapshot().status !== 'active') return;
    if (this.#options.standing().isStandby) this.heartbeatTimer.restart();
    else this.heartbeatTimer.now();
  }

  /** It works for another ledger now, whose terms may be lower. */
  forgetTerms(): void {
    this.#inbox.forgetTerms();
  }

  /** Tells the leader of a changed profile: now, or as soon as it is a member and connected. */
  update(): void {
    this.#requests.update();
  }

  /** Stops without a word, as a killed process would. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#occupancy.close();
    this.#status.close();
    this.#stopWorking();
    this.#work.close();
    this.#requests.close();
    this.#actor.stop();
  }

  /** Who has left is told nothing more: answers may still come, and its connection goes after it. */
  #tell(event: AgentEvent): void {
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send(event);
  }

  /** Connected, and in this part of its life. */
  #is(part: 'joining' | 'active'): boolean {
    return this.#actor.getSnapshot().matches({ online: part });
  }

  /** Told to leave, and so far with it. */
  #isLeaving(part: 'draining' | 'goodbye'): boolean {
    return this.#actor.getSnapshot().matches({ leaving: part });
  }

  #logic() {
    const { settings, machine, random } = this.#options;
    return machine.provide({
      actions: {
        requestJoin: () => {
          this.#work.sendResults();
          this.#requests.join((verdict) => {
            this.#joinAnswered(verdict);
          });
        },
        startWorking: () => {
          this.#startWorking();
        },
        stopWorking: () => {
          this.#stopWorking();
          // A handler that goes on after this works for nobody.
          this.attempts.abortAll(this.#refusal?.message ?? LEAVES);
          this.#options.onLeft(this.#refusal);
        },
        announceDrain: () => {
          this.#requests.ask(
            'drain',
            () => this.#isLeaving('draining'),
            () => {
              this.#work.drained();
            },
          );
        },
        handBack: () => {
          this.attempts.handBack(LEAVES);
        },
        requestLeave: () => {
          this.#requests.ask(
            'leave',
            () => this.#isLeaving('goodbye'),
            () => {
              this.#tell({ type: 'leave.answered' });
            },
          );
        },
      },
      delays: {
        joinRetry: () => {
          const pace = { baseMs: RESEND_MS / 2, maxMs: JOIN_RETRY_MS_MAX };
          return patienceMs({ ...pace, tries: this.#postponed, chance: () => random.next() });
        },
        leaveWork: settings.leaveGraceMs - goodbyeMs(settings),
        leavePatience: goodbyeMs(settings),
      },
    });
  }

  #joinAnswered(verdict: JoinVerdict): void {
    switch (verdict.kind) {
      case 'accepted':
        this.#postponed = 0;
        this.#tell({ type: 'join.accepted' });
        this.#options.onJoined();
        break;
      case 'postponed':
        this.#postponed += 1;
        this.#joinWait?.postponed(verdict.by);
        // Once may be a busy leader's; where somebody watches everything, the broker never says that nobody is there.
        if (verdict.by === 'timeout' && this.#postponed > 1) this.#options.onNobody();
        this.#tell({ type: 'join.postponed' });
        break;
      case 'refused':
        this.#refused(verdict.problem);
        break;
    }
  }

  #refused(problem: Problem): void {
    if (!this.#hasJoined) {
      this.#refusal = problem;
      this.#tell({ type: 'join.refused' });
    } else {
      // A member already: removed by hand, or somebody else answers for the id, which was taken while we slept.
      this.expel(problem.code === 'REMOVED' ? problem : problemWith('REPLACED', problem.message));
    }
  }

  /** It has waited to be let in for as long as it was told to. */
  #giveUp(why: Problem): void {
    if (this.#isClosed) return;
    this.#refusal = why;
    // Who is not connected cannot be waiting for an answer: it goes as if it were told to.
    this.#tell({ type: this.#is('joining') ? 'join.refused' : 'leave' });
  }

  #startWorking(): void {
    this.#hasJoined = true;
    this.#joinWait?.end();
    this.#inbox.open();
    this.heartbeatTimer.start();
    this.#requests.tellIfDue();
    this.#occupancy.say();
  }

  #stopWorking(): void {
    this.#joinWait?.end();
    this.#work.stop();
    this.#inbox.close();
    this.heartbeatTimer.stop();
  }

  #createOccupancy(): Occupancy {
    return new Occupancy({
      clock: this.#options.clock,
      load: () => {
        const unanswered = this.#isLeaving('draining') ? this.#work.unanswered : 0;
        return { running: this.attempts.count + unanswered, slots: this.#options.profile().slots };
      },
      tell: (load) => this.#tell({ type: 'load.changed', ...load }),
    });
  }

  #beat(): void {
    const { bus, subjects, id } = this.#options;
    const { announcedMs: intervalMs, lagMs } = this.heartbeatTimer;
    const beat = heartbeatOf(this.#options, {
      number: ++this.#beats,
      load: this.load,
      intervalMs,
      lagMs,
      state: this.state,
      running: this.attempts.list(),
      reportsPending: this.#work.reportsPending,
    });
    this.lastBeat = encode(beat, 'json');
    bus.publish({ subject: subjects.agent('heartbeat', id), data: this.lastBeat, headers: json });
  }
}
