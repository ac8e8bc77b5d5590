/**
 * The latest heartbeat of each agent, with its arrival time. This is soft state and never in the ledger: each process that acts
 * on it or displays it keeps its own copy.
 */
import type { Candidate } from '../../domain/base/events.ts';
import type { AgentId } from '../../domain/base/ids.ts';
import { scoreOf } from '../../domain/leadership/score.ts';
import type { Member } from '../../domain/base/state.ts';
import type { Subscription } from '../../ports.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import {
  HeartbeatSchema,
  heartbeatDefaults,
  type Heartbeat,
  type HeartbeatMessage,
} from '../../wire/messages/heartbeats.ts';
import { RateLimiter } from '../messaging/rate-limiter.ts';
import { hear } from '../messaging/agent-subscription.ts';
import type { Dependencies } from '../messaging/dependencies.ts';
import { NO_KEYS } from '../../domain/base/key-ids.ts';

export interface ReceivedHeartbeat extends Heartbeat {
  readonly id: AgentId;
  /** Monotonic time of arrival. */
  readonly heardAt: number;
}

const validator = validatorFor(HeartbeatSchema);
/** Maximum number of agents remembered. */
const HEARTBEATS_MAX = 20_000;
/** Rate limit per agent: twice the rate of the shortest interval. */
const HEARTBEATS_PER_SECOND_MAX = 200;
/** When the roster is full, agents silent for this many intervals are evicted. Processes may use a new id on every start. */
const FORGOTTEN_INTERVALS = 10;
/** Time within which pings detect a dead connection. */
const LOSS_NOTICED_MS = 4_000;

export interface RosterOptions extends Dependencies {
  /** The heartbeat interval to assume before any heartbeat arrives. */
  readonly presumedMs: () => number;
}

export class Roster {
  readonly #options: RosterOptions;
  readonly #rateLimiter: RateLimiter;
  /** Ordered by last arrival, oldest first. */
  readonly #heartbeats = new Map<AgentId, ReceivedHeartbeat>();
  /** The last heartbeat of another process with the same id. Without it, a late one of a dead process would make duplicates of the live one count. */
  readonly #displaced = new Map<AgentId, ReceivedHeartbeat>();
  /** Cache of the longest announced interval; null when stale. */
  #longestMs: number | null = null;
  readonly #listeners = new Set<(heartbeat: ReceivedHeartbeat) => void>();
  readonly #status: Subscription;
  #subscription: Subscription | null = null;
  #startedAt = 0;
  #reconnectedAt = -Infinity;
  /** Arrival time of the last heartbeat from any agent. */
  #heardAt = -Infinity;
  /** When this process went offline; null while online. */
  #unresponsiveSince: number | null = null;

  constructor(options: RosterOptions) {
    this.#options = options;
    this.#rateLimiter = new RateLimiter(options.clock, { perSecondMax: HEARTBEATS_PER_SECOND_MAX });
    // Heartbeats sent while this process was offline were missed, so listening starts over.
    this.#status = options.bus.onStatus((status) => {
      if (status === 'offline') this.#unresponsiveSince ??= this.#presumedLoss();
      if (status !== 'online') return;
      this.#startedAt = options.clock.now();
      if (this.#unresponsiveSince !== null) this.#reconnectedAt = this.#startedAt;
      this.#unresponsiveSince = null;
    });
  }

  /** Subscribes to all heartbeats. */
  listen(): void {
    if (this.#subscription !== null) return;
    this.#startedAt = this.#options.clock.now();
    const options = { ...this.#options, rateLimiter: this.#rateLimiter };
    this.#subscription = hear(options, 'heartbeat', validator, (received, id) => this.#heard(received, id));
  }

  /** Unsubscribes until `listen`, which is also the initial state. Received heartbeats are kept and keep ageing. */
  rest(): void {
    this.#subscription?.close();
    this.#subscription = null;
  }

  get(id: AgentId): ReceivedHeartbeat | undefined {
    return this.#heartbeats.get(id);
  }

  /** The longest announced interval. Every live agent is heard within twice this time. */
  get intervalMs(): number {
    this.#longestMs ??= this.#longest();
    return Math.max(this.#options.presumedMs(), this.#longestMs);
  }

  /** How long this process has listened without a gap, or 0 if unsubscribed. Does not advance while offline. */
  get listeningMs(): number {
    return this.#subscription === null ? 0 : this.#listenedUntil - this.#startedAt;
  }

  /** Time since this process reconnected to the broker, or Infinity if it never disconnected. */
  get reconnectedMs(): number {
    return this.#options.clock.now() - this.#reconnectedAt;
  }

  /** Time since this heartbeat, counting only the current period of uninterrupted listening. */
  silenceMs({ heardAt }: ReceivedHeartbeat): number {
    return Math.min(this.#listenedUntil - heardAt, this.listeningMs);
  }

  /** The NATS server named in the agent's last heartbeat, or null. */
  serverOf(id: AgentId): string | null {
    return this.#heartbeats.get(id)?.server ?? null;
  }

  /** The highest ledger format that this member's process announced, or null if it has not been heard. */
  formatOf({ id, incarnation }: Member): number | null {
    const heartbeat = this.#heartbeats.get(id);
    return heartbeat?.incarnation === incarnation ? heartbeat.format : null;
  }

  /** The ids in the list of encryption keys of this member's process, or null if it has not been heard. */
  keyIdsOf({ id, incarnation }: Member): readonly string[] | null {
    const heartbeat = this.#heartbeats.get(id);
    return heartbeat?.incarnation === incarnation ? (heartbeat.keyIds ?? NO_KEYS) : null;
  }

  healthOf(id: AgentId): number {
    return this.#heartbeats.get(id)?.health ?? 1;
  }

  /** The load set by the application, or 0 if it set none. */
  setLoadOf(id: AgentId): number {
    const heartbeat = this.#heartbeats.get(id);
    return heartbeat?.isLoadSet === true ? heartbeat.load : 0;
  }

  /** The standbys heard within two of their intervals, with their scores. */
  candidates(): Candidate[] {
    const now = this.#options.clock.now();
    return [...this.#heartbeats.values()]
      .filter(
        (heartbeat) =>
          heartbeat.electable && heartbeat.isStandby && now - heartbeat.heardAt <= 2 * heartbeat.intervalMs,
      )
      .map((heartbeat) => ({ id: heartbeat.id, score: scoreOf(heartbeat) }));
  }

  /** A ledger fault reported in a recent heartbeat, or null. */
  get fault(): string | null {
    const now = this.#options.clock.now();
    for (const { trouble: fault, heardAt, intervalMs } of this.#heartbeats.values())
      if (fault !== undefined && now - heardAt <= 2 * intervalMs) return fault;
    return null;
  }

  onHeartbeat(listen: (heartbeat: ReceivedHeartbeat) => void): Subscription {
    this.#listeners.add(listen);
    return { close: () => this.#listeners.delete(listen) };
  }

  forget(id: AgentId): void {
    this.#displaced.delete(id);
    this.#heartbeats.delete(id);
    this.#longestMs = null;
  }

  close(): void {
    this.#status.close();
    this.rest();
    this.#listeners.clear();
  }

  #longest(): number {
    let longest = 0;
    for (const { intervalMs } of this.#heartbeats.values()) longest = Math.max(longest, intervalMs);
    return longest;
  }

  /** Estimates when the connection failed: a silently dead link is detected only after a delay. */
  #presumedLoss(): number {
    return Math.max(this.#heardAt, this.#startedAt, this.#options.clock.now() - LOSS_NOTICED_MS);
  }

  get #listenedUntil(): number {
    return this.#unresponsiveSince ?? this.#options.clock.now();
  }

  #heard(received: HeartbeatMessage, id: AgentId): void {
    const latest = this.#heartbeats.get(id);
    if (isOld(received, latest) || isOld(received, this.#displaced.get(id))) return;
    if (latest !== undefined && latest.incarnation !== received.incarnation) this.#displaced.set(id, latest);
    this.#heartbeats.delete(id);
    this.#longestMs = null;
    if (this.#heartbeats.size >= HEARTBEATS_MAX) this.#freeCapacity();
    if (this.#heartbeats.size >= HEARTBEATS_MAX) return;
    this.#heardAt = this.#options.clock.now();
    const heartbeat = { ...heartbeatDefaults, ...received, id, heardAt: this.#heardAt };
    this.#heartbeats.set(id, heartbeat);
    for (const listen of this.#listeners) listen(heartbeat);
  }

  #freeCapacity(): void {
    const now = this.#options.clock.now();
    for (const { id, heardAt, intervalMs } of this.#heartbeats.values()) {
      if (now - heardAt <= FORGOTTEN_INTERVALS * intervalMs) return;
      this.forget(id);
    }
  }
}

/** Detects reordering: a heartbeat sent on an abandoned connection can arrive after one sent on the new connection. */
function isOld(received: HeartbeatMessage, known: ReceivedHeartbeat | undefined): boolean {
  if (received.number === undefined || known?.number === undefined) return false;
  return received.incarnation === known.incarnation && received.number <= known.number;
}
