/**
 * What a leader does about its members: it hears their beats, asks them whether they are there, compares what they run
 * with the ledger, and decides their deaths. Who is there, suspect or silent is worked out in `liveness.ts`.
 */
import { decideDeath } from '../../domain/members/decide-members.ts';
import type { HandoverReason } from '../../domain/model/events.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import { maxPayloadFor } from '../../domain/placement/message-size.ts';
import type { Placement } from '../../domain/placement/placement.ts';
import { isPresent, presentMember } from '../../domain/model/state.ts';
import type { Subscription } from '../../ports.ts';
import type { Orders } from '../heartbeats/orders.ts';
import type { Beat } from '../heartbeats/roster.ts';
import { Liveness } from './liveness.ts';
import type { Phase } from './request-queue.ts';
import { reconcile, takeBackUndelivered, type Reconciler } from './reconcile.ts';
import type { LeaderOptions } from './options.ts';

/** What it needs of the leader. */
export interface WatchingLeader extends Reconciler {
  readonly options: LeaderOptions;
  readonly orders: Orders;
  readonly placement: Placement;
  readonly phase: Phase;
  /** Runs it if this leader still decides; what it throws ends the term. */
  whileLeading(what: string, run: () => void): void;
  /** Somebody may lead after us: an append will tell. */
  verify(): void;
  resign(reason: HandoverReason): void;
}

/** Members that a new leader asks at once whether they are there, and the pause until it asks as many again. */
const ASKED_AT_ONCE = 100;
const ASK_PAUSE_MS = 25;

export class MemberWatch {
  readonly liveness: Liveness;
  readonly #leader: WatchingLeader;
  readonly #subscriptions: readonly Subscription[];
  /** Attempt → beats without it. */
  readonly #missed = new Map<string, number>();
  /** Agents whose author set their load. */
  readonly #loadSetBy = new Set<AgentId>();
  readonly #maxPayloads = new Map<AgentId, { readonly incarnation: string; readonly maxPayload: number }>();

  constructor(leader: WatchingLeader) {
    this.#leader = leader;
    const { bus, roster } = leader.options;
    this.liveness = this.#watch();
    this.#subscriptions = [
      roster.onBeat((beat) => {
        leader.whileLeading('reconcile', () => {
          this.#heard(beat);
        });
      }),
      bus.onStatus((status) => {
        if (status === 'online') this.liveness.reconnected();
      }),
    ];
  }

  /** Asks every member, which shows at once who is there. */
  askAll(): void {
    this.#ask([...this.#leader.state.members.values()].filter(isPresent).map(({ id }) => id));
  }

  /** It is in the ledger that this agent is a member no more, and not remembered as one. */
  forget(id: AgentId): void {
    this.#leader.options.roster.forget(id);
    this.#loadSetBy.delete(id);
    this.#maxPayloads.delete(id);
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
      intervalMs: () => leader.orders.heartbeatIntervalMs,
      announced: ({ id, incarnation }) => {
        const beat = roster.get(id);
        return beat?.incarnation === incarnation ? beat.intervalMs : null;
      },
      self: author.id,
      reconnectedMs: roster.reconnectedMs,
      machine: machines.member,
      isAfterCutOff: leader.state.previousHandover === 'cutOff',
      canHear: () => {
        this.#checkConnection();
        return bus.isOnline && !bus.isCongested && appender.disconnectedMs() === 0;
      },
      probe: (id) => {
        this.#probe(id);
      },
      onDead: (member, reason) => {
        leader.whileLeading('death', () => {
          leader.committer.admit(0, 1);
          decideDeath(leader.context(), member, reason);
        });
      },
      onDeaf: (member) => {
        leader.whileLeading('taking back', () => {
          takeBackUndelivered(leader, member);
        });
      },
      onChanged: (id) => {
        leader.placement.touch(id);
        leader.committer.poke();
      },
      onCutOff: () => {
        leader.resign('cutOff');
      },
    });
  }

  #heard(beat: Beat): void {
    const { options, placement, committer, state } = this.#leader;
    // An old leader that has nothing to append would otherwise never learn that it is one.
    if (beat.term > options.author.term) this.#leader.verify();
    this.liveness.heard(beat);
    this.#leader.orders.heard(beat.id);
    if (this.#isLoadNews(beat)) placement.touch(beat.id);
    this.#noteMaxPayload(beat);
    // This leader beats before it is a member, and asks to be one by itself.
    if (beat.incarnation === options.author.incarnation && !state.members.has(beat.id)) return;
    reconcile(this.#leader, beat, this.#missed);
    committer.poke();
  }

  /** It changes when an agent reconnects to another server. Tasks that it can no longer receive are placed again. */
  #noteMaxPayload(beat: Beat): void {
    const { id, incarnation, maxPayload = Infinity } = beat;
    const known = this.#maxPayloads.get(id);
    if (known?.incarnation === incarnation && known.maxPayload === maxPayload) return;
    this.#maxPayloads.set(id, { incarnation, maxPayload });
    this.#leader.placement.touch(id);
    this.#leader.dispatch.release(id);
    const member = presentMember(this.#leader.state, beat);
    if (member !== undefined)
      takeBackUndelivered(this.#leader, member, ({ spec }) => maxPayloadFor(spec) > maxPayload);
  }

  /** Most agents leave their load to be counted, and nothing changes with their beats. */
  #isLoadNews({ id, isLoadSet }: Beat): boolean {
    const wasSet = this.#loadSetBy.delete(id);
    if (isLoadSet) this.#loadSetBy.add(id);
    return isLoadSet || wasSet;
  }

  /** Rule 8: who cannot append for too long leads no longer, also when there is nothing to append. */
  #checkConnection(): void {
    const { appender, onOver } = this.#leader.options;
    if (this.#leader.phase !== 'over' && appender.disconnectedMs() > appender.patienceMs)
      onOver('unresolved');
  }

  /** Some at a time: a leader that asks a thousand at once is not heard itself until it has read their answers. */
  #ask(ids: readonly AgentId[]): void {
    if (this.#leader.phase === 'over' || ids.length === 0) return;
    for (const id of ids.slice(0, ASKED_AT_ONCE)) this.#probe(id);
    this.#leader.options.clock.setTimeout(() => {
      this.#ask(ids.slice(ASKED_AT_ONCE));
    }, ASK_PAUSE_MS);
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
