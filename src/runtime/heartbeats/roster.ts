/**
 * What heartbeats say: soft state, never in the ledger. Kept by whoever may have to act on it or show it, each for
 * itself; every value has an age.
 */
import type { Candidate } from '../../domain/model/events.ts';
import type { AgentId } from '../../domain/model/ids.ts';
import { scoreOf } from '../../domain/leadership/score.ts';
import type { Member } from '../../domain/model/state.ts';
import type { Subscription } from '../../ports.ts';
import { doorFor } from '../../wire/door.ts';
import { HeartbeatSchema, unsaid, type Heartbeat, type HeartbeatMessage } from '../../wire/messages.ts';
import { RateLimiter } from '../messaging/rate-limiter.ts';
import { hear } from '../messaging/hearing.ts';
import type { Surroundings } from '../messaging/surroundings.ts';

export interface Beat extends Heartbeat {
  readonly id: AgentId;
  /** Monotonic time of arrival. */
  readonly heardAt: number;
}

const door = doorFor(HeartbeatSchema);
/** Agents whose beats are remembered. */
const BEATS_MAX = 20_000;
/** Most beats that are heard from one agent: twice as many as the shortest interval makes. */
const BEATS_PER_SECOND_MAX = 200;
/** Silent for so many intervals, an agent makes room for a new one: processes come with ever new names. */
const FORGOTTEN_INTERVALS = 10;
/** Pings of a connection find out within so long that it is dead. */
const LOSS_NOTICED_MS = 4_000;

export interface RosterOptions extends Surroundings {
  /** How often agents beat, for all that is known before any is heard. */
  readonly presumedMs: () => number;
}

export class Roster {
  readonly #options: RosterOptions;
  readonly #rateLimiter: RateLimiter;
  /** In the order in which they were heard last. */
  readonly #beats = new Map<AgentId, Beat>();
  /** The longest interval in them; null: it is to be looked up. */
  #longestMs: number | null = null;
  readonly #listeners = new Set<(beat: Beat) => void>();
  readonly #status: Subscription;
  #subscription: Subscription | null = null;
  #startedAt = 0;
  #reconnectedAt = -Infinity;
  /** When a beat was heard last, of whomever. */
  #heardAt = -Infinity;
  /** Since when it is offline and hears nobody; null: it is not. */
  #deafSince: number | null = null;

  constructor(options: RosterOptions) {
    this.#options = options;
    this.#rateLimiter = new RateLimiter(options.clock, { perSecondMax: BEATS_PER_SECOND_MAX });
    // What was said while it was offline it has not heard.
    this.#status = options.bus.onStatus((status) => {
      if (status === 'offline') this.#deafSince ??= this.#presumedLoss();
      if (status !== 'online') return;
      this.#startedAt = options.clock.now();
      if (this.#deafSince !== null) this.#reconnectedAt = this.#startedAt;
      this.#deafSince = null;
    });
  }

  /** Hears everybody from now on. */
  listen(): void {
    if (this.#subscription !== null) return;
    this.#startedAt = this.#options.clock.now();
    const options = { ...this.#options, rateLimiter: this.#rateLimiter };
    this.#subscription = hear(options, 'heartbeat', door, (said, id) => {
      this.#heard(said, id);
    });
  }

  /** Hears nobody until `listen`, as at the beginning. What was heard is kept, and grows old. */
  rest(): void {
    this.#subscription?.close();
    this.#subscription = null;
  }

  get(id: AgentId): Beat | undefined {
    return this.#beats.get(id);
  }

  /** The longest interval that anybody announced: within twice of it everybody who is there was heard. */
  get intervalMs(): number {
    this.#longestMs ??= this.#longest();
    return Math.max(this.#options.presumedMs(), this.#longestMs);
  }

  /** How long this process has been listening without a gap; 0: it does not; while it is offline, how long it had been. */
  get listeningMs(): number {
    return this.#subscription === null ? 0 : this.#listenedUntil - this.#startedAt;
  }

  /** How long ago this process found the broker again; Infinity: it has never lost it. */
  get reconnectedMs(): number {
    return this.#options.clock.now() - this.#reconnectedAt;
  }

  /** How long it has listened in vain for the next beat: what was said while it was offline it could not hear. */
  silenceMs({ heardAt }: Beat): number {
    return Math.min(this.#listenedUntil - heardAt, this.listeningMs);
  }

  /** The NATS server that it was connected to when it was heard last; null: not known. */
  serverOf(id: AgentId): string | null {
    return this.#beats.get(id)?.server ?? null;
  }

  /** The highest ledger format that this member's process announced, or null if it has not been heard. */
  formatOf({ id, incarnation }: Member): number | null {
    const beat = this.#beats.get(id);
    return beat?.incarnation === incarnation ? beat.format : null;
  }

  healthOf(id: AgentId): number {
    return this.#beats.get(id)?.health ?? 1;
  }

  /** Load that the author set; 0 when it was not set. */
  setLoadOf(id: AgentId): number {
    const beat = this.#beats.get(id);
    return beat?.isLoadSet === true ? beat.load : 0;
  }

  /** Agents that could stand for election and were heard within two of their intervals, with their scores. */
  candidates(): Candidate[] {
    const now = this.#options.clock.now();
    return [...this.#beats.values()]
      .filter((beat) => beat.electable && beat.isStandby && now - beat.heardAt <= 2 * beat.intervalMs)
      .map((beat) => ({ id: beat.id, score: scoreOf(beat) }));
  }

  /** Why the ledger takes nothing, as somebody says who was heard lately; null: nobody says so. */
  get trouble(): string | null {
    const now = this.#options.clock.now();
    for (const { trouble, heardAt, intervalMs } of this.#beats.values())
      if (trouble !== undefined && now - heardAt <= 2 * intervalMs) return trouble;
    return null;
  }

  onBeat(listen: (beat: Beat) => void): Subscription {
    this.#listeners.add(listen);
    return { close: () => this.#listeners.delete(listen) };
  }

  forget(id: AgentId): void {
    this.#beats.delete(id);
    this.#longestMs = null;
  }

  close(): void {
    this.#status.close();
    this.rest();
    this.#listeners.clear();
  }

  #longest(): number {
    let longest = 0;
    for (const { intervalMs } of this.#beats.values()) longest = Math.max(longest, intervalMs);
    return longest;
  }

  /** A link that is silently dead is found out after a while, in which nobody was heard. */
  #presumedLoss(): number {
    return Math.max(this.#heardAt, this.#startedAt, this.#options.clock.now() - LOSS_NOTICED_MS);
  }

  get #listenedUntil(): number {
    return this.#deafSince ?? this.#options.clock.now();
  }

  #heard(said: HeartbeatMessage, id: AgentId): void {
    if (isOld(said, this.#beats.get(id))) return;
    this.#beats.delete(id);
    this.#longestMs = null;
    if (this.#beats.size >= BEATS_MAX) this.#makeRoom();
    if (this.#beats.size >= BEATS_MAX) return;
    this.#heardAt = this.#options.clock.now();
    // On Node 20, a literal that begins with a spread takes ten times as long for each name that it adds.
    const beat = Object.assign({}, unsaid, said, { id, heardAt: this.#heardAt });
    this.#beats.set(id, beat);
    for (const listen of this.#listeners) listen(beat);
  }

  #makeRoom(): void {
    const now = this.#options.clock.now();
    for (const { id, heardAt, intervalMs } of this.#beats.values()) {
      if (now - heardAt <= FORGOTTEN_INTERVALS * intervalMs) return;
      this.#beats.delete(id);
    }
  }
}

/** Not later than what the same process has said: bytes of a link that was given up may come behind those of a new one. */
function isOld(said: HeartbeatMessage, known: Beat | undefined): boolean {
  if (said.number === undefined || known?.number === undefined) return false;
  return said.incarnation === known.incarnation && said.number <= known.number;
}
