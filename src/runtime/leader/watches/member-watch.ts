/**
 * The leader's monitoring of its members: receives heartbeats, sends probes, reconciles running attempts with the ledger, and
 * records deaths. `liveness.ts` determines who is alive, suspect or dead.
 */
import { holdingKeyOf } from '../../../domain/capacity/holding.ts';
import { versionsKeyOf } from '../../../domain/versions/versions.ts';
import { decideDeath } from '../../../domain/members/decide-members.ts';
import { defaultSilenceMs } from '../../../domain/members/failure-detector.ts';
import type { HandoverReason } from '../../../domain/base/events.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import { maxPayloadFor } from '../../../domain/placement/eligibility/message-size.ts';
import type { Placement } from '../../../domain/placement/placement.ts';
import { isPresent, presentMember } from '../../../domain/base/state.ts';
import type { Subscription } from '../../../ports.ts';
import type { Directives } from '../../heartbeats/directives.ts';
import type { ReceivedHeartbeat } from '../../heartbeats/roster.ts';
import { Liveness } from './liveness.ts';
import type { Phase } from '../requests/request-queue.ts';
import { reconcile, takeBackUndelivered, type Reconciler } from '../dispatch/reconcile.ts';
import type { LeaderOptions } from '../options.ts';
import { tryEarlyWithout } from '../../../domain/tasks/early-tries.ts';

/** What the watch needs from the leader. */
export interface WatchingLeader extends Reconciler {
  readonly options: LeaderOptions;
  readonly directives: Directives;
  readonly placement: Placement;
  readonly samples: { announced(): void };
  readonly voters: { announced(id: AgentId): void };
  readonly phase: Phase;
  /** Calls `run` only in the `leading` phase. An exception ends the term. */
  whileLeading(what: string, run: () => void): void;
  /** Checks with an append whether this is still the leader. */
  verify(): void;
  resign(reason: HandoverReason): void;
}

/** A new leader probes its members in batches of this size, with a pause between batches. */
const ASKED_AT_ONCE = 100;
const ASK_PAUSE_MS = 25;

export class MemberWatch {
  readonly liveness: Liveness;
  readonly #leader: WatchingLeader;
  readonly #subscriptions: readonly Subscription[];
  /** By attempt: the number of consecutive heartbeats that omitted it. */
  readonly #missed = new Map<string, number>();
  /** Agents whose load is set by the application. */
  readonly #loadSetBy = new Set<AgentId>();
  /** By agent: its incarnation, maximum payload, features and versions, as one string. */
  readonly #announced = new Map<AgentId, string>();

  constructor(leader: WatchingLeader) {
    this.#leader = leader;
    const { bus, roster } = leader.options;
    this.liveness = this.#watch();
    this.#subscriptions = [
      roster.onHeartbeat((heartbeat) => leader.whileLeading('reconcile', () => this.#heard(heartbeat))),
      bus.onStatus((status) => {
        if (status === 'online') this.liveness.reconnected();
      }),
    ];
  }

  /** Probes every member, to learn at once which are alive. */
  askAll(): void {
    const { members, previousLeader, previousHandover } = this.#leader.state;
    const former = previousLeader && presentMember(this.#leader.state, previousLeader);
    // A leader that did not hand over may be frozen, and would keep a new task for as long as it may be silent.
    if (former && previousHandover === null && former.id !== this.#leader.options.author.id)
      this.liveness.doubt(former.id);
    this.#ask([...members.values()].filter(isPresent).map(({ id }) => id));
  }

  /** Call when the member's removal or expiry is committed. */
  forget(id: AgentId): void {
    const { state, options } = this.#leader;
    // After a long outage, a member expires just as a new process comes back under its id. The heartbeat is then that of the new one.
    if (state.members.has(id) || id === options.author.id) return;
    options.roster.forget(id);
    this.#loadSetBy.delete(id);
    this.#announced.delete(id);
  }

  close(): void {
    this.liveness.stop();
    for (const subscription of this.#subscriptions) subscription.close();
  }

  #watch(): Liveness {
    const leader = this.#leader;
    const { bus, roster, author, appender, machines } = leader.options;
    return new Liveness({
      ...leader.options,
      state: leader.state,
      intervalMs: () => leader.directives.heartbeatIntervalMs,
      announced: ({ id, incarnation }) => {
        const heartbeat = roster.get(id);
        return heartbeat?.incarnation === incarnation ? heartbeat.intervalMs : null;
      },
      // An agent may announce it only in its heartbeats.
      maxSilenceMs: ({ id, incarnation, profile }) => {
        const heartbeat = roster.get(id);
        const announced = heartbeat?.incarnation === incarnation ? heartbeat.maxSilenceMs : undefined;
        return profile.maxSilenceMs ?? announced ?? defaultSilenceMs(leader.options.settings);
      },
      self: author.id,
      reconnectedMs: roster.reconnectedMs,
      machine: machines.member,
      isAfterCutOff: leader.state.previousHandover === 'cutOff',
      isReceiving: () => {
        this.#checkConnection();
        return bus.isOnline && !bus.isCongested && appender.disconnectedMs() === 0;
      },
      probe: (id) => this.#probe(id),
      onDead: (member, reason) => {
        leader.whileLeading('death', () => {
          leader.committer.admit(0, 1);
          decideDeath(leader.context(), member, reason);
          tryEarlyWithout(leader.context(), member);
        });
      },
      onUnresponsive: (member) => {
        leader.whileLeading('taking back', () => takeBackUndelivered(leader, member));
      },
      onChanged: (id) => {
        leader.placement.touch(id);
        leader.committer.poke();
      },
      onCutOff: () => leader.resign('cutOff'),
    });
  }

  #heard(heartbeat: ReceivedHeartbeat): void {
    const { options, placement, committer, state } = this.#leader;
    // Otherwise a deposed leader with nothing to append would never find out.
    if (heartbeat.term > options.author.term) this.#leader.verify();
    this.liveness.heard(heartbeat);
    this.#leader.directives.heard(heartbeat.id);
    if (this.#isLoadNews(heartbeat)) placement.touch(heartbeat.id);
    this.#noteAnnounced(heartbeat);
    if (heartbeat.voting !== undefined) this.#leader.dispatch.checkVoting(heartbeat.id, heartbeat.voting);
    const isOwn = heartbeat.incarnation === options.author.incarnation;
    // The leader sends heartbeats before it has joined, and needs no reminder to join.
    if (isOwn && !state.members.has(heartbeat.id)) return;
    // Another agent's heartbeats arrive in order with its acknowledgements and reports. The leader's own are overtaken by those, which
    // bypass the broker, so they may lack an attempt that has been delivered since, or list one that has ended.
    reconcile(this.#leader, isOwn ? { ...heartbeat, ...options.ownAttempts() } : heartbeat, this.#missed);
    committer.poke();
  }

  /** The maximum payload can change when an agent reconnects to another server. Tasks that no longer fit are placed again. */
  #noteAnnounced(heartbeat: ReceivedHeartbeat): void {
    const { id, incarnation, maxPayload = Infinity, features = [], versions, holding } = heartbeat;
    const announced = [
      incarnation,
      maxPayload,
      ...features,
      versionsKeyOf(versions),
      holdingKeyOf(holding),
    ].join(' ');
    if (this.#announced.get(id) === announced) return;
    this.#announced.set(id, announced);
    this.#leader.samples.announced();
    this.#leader.voters.announced(id);
    this.#leader.placement.touch(id);
    this.#leader.dispatch.release(id);
    const member = presentMember(this.#leader.state, heartbeat);
    if (member !== undefined)
      takeBackUndelivered(
        this.#leader,
        member,
        ({ spec, addedTags }) => maxPayloadFor(spec, addedTags) > maxPayload,
      );
  }

  /** A heartbeat affects placement only if the application sets the load, or has just stopped setting it. */
  #isLoadNews({ id, isLoadSet }: ReceivedHeartbeat): boolean {
    const wasSet = this.#loadSetBy.delete(id);
    if (isLoadSet) this.#loadSetBy.add(id);
    return isLoadSet || wasSet;
  }

  /** Ends the term after too long without an append connection, even when idle (ledger rule 8 in docs/internals/design.md). */
  #checkConnection(): void {
    const { appender, onOver } = this.#leader.options;
    if (this.#leader.phase !== 'over' && appender.disconnectedMs() > appender.patienceMs)
      onOver('unresolved');
  }

  /** Probes in batches: reading a thousand replies at once would delay the leader's own heartbeats and replies. */
  #ask(ids: readonly AgentId[]): void {
    if (this.#leader.phase === 'over' || ids.length === 0) return;
    for (const id of ids.slice(0, ASKED_AT_ONCE)) this.#probe(id);
    this.#leader.options.clock.setTimeout(() => this.#ask(ids.slice(ASKED_AT_ONCE)), ASK_PAUSE_MS);
  }

  #probe(id: AgentId): void {
    const { options, dispatch, state } = this.#leader;
    const sentAt = options.clock.now();
    dispatch.probe(id, options.settings.heartbeatIntervalMs, (outcome) => {
      if (outcome.kind === 'noResponders') {
        this.liveness.unreachable(id);
      } else if (outcome.kind === 'timeout') {
        this.liveness.unanswered(id, sentAt);
      } else if (outcome.kind === 'reply') {
        const { reply } = outcome;
        if (reply.incarnation === state.members.get(id)?.incarnation) this.liveness.answered(id);
        if (reply.term > options.author.term) this.#leader.verify();
      }
    });
  }
}
