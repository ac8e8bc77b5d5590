/**
 * Tells a dead connection from a slow one. A ping and its pong queue behind the data on their TCP connection, so a late
 * pong alone proves nothing. A connection is dead when a pong is overdue, no data is arriving, and everything written
 * before the ping has had time to leave.
 *
 * Time is counted in ticks, so that a pause of this process does not count against the connection.
 */
import { LARGE_BYTES } from '../../lib/transfer-rate.ts';
import type { NatsConnection } from './client.ts';
import { Uplink } from './uplink.ts';

const tickMs = 250;
const pingEveryTicks = 4;
/** How long a pong may take on an idle connection, beyond the usual round trip. */
const pongPatienceMs = 2_000;
/** Minimum inbound rate (16 kbit/s) that counts as a transfer which may be delaying a pong. */
const transferBytesPerSecond = 2_048;
const roundTripSamples = 4;
/** The library's own pings would abort a slow transfer. At this interval they only bound one that never ends. */
const libraryPingMs = 120_000;

/** How long opening a connection may take. With TLS it needs about four round trips. */
export function dialTimeoutMs(roundTripMs: number): number {
  return 2_000 + Math.floor((4 * roundTripMs) / 100) * 100;
}

/** What a connection's owner needs to know about it to choose timeouts. */
export interface LinkState {
  /** A pong is late because data is queued in one of the two directions. */
  readonly isCongested: boolean;
  /** The shortest of the latest round trips. */
  readonly roundTripMs: number;
  /** Increases with every reconnect. */
  readonly epoch: number;
}

interface Counters {
  readonly bytesRead: number;
  readonly bytesWritten: number;
}

interface Ping {
  /** Bytes written since the previous ping. */
  readonly bytesAhead: number;
  ticks: number;
}

interface Owned {
  readonly handshakeMs: number;
  readonly uplink: Uplink;
}

const monitors = new WeakMap<NatsConnection, LinkMonitor>();

/**
 * Monitors the connection until it closes. `owned` is given for a connection that Conclave opened. A caller-owned connection
 * is only observed, and keeps its own ping settings.
 */
export function linkOf(nc: NatsConnection, owned?: Owned): LinkMonitor {
  const monitor = monitors.get(nc) ?? new LinkMonitor(nc, owned);
  monitors.set(nc, monitor);
  return monitor;
}

export class LinkMonitor implements LinkState {
  isCongested = false;
  epoch = 0;
  readonly #nc: NatsConnection;
  readonly #isOwned: boolean;
  readonly #uplink: Uplink;
  readonly #timer: NodeJS.Timeout;
  #roundTripsMs: number[];
  #socket: object | null;
  /** `bytesRead` at each tick of the last second. */
  #read: number[] = [];
  #writtenAtPing = 0;
  #ping: Ping | null = null;
  #ticksSincePing: number;
  #quietTicks = 0;
  #users = 0;
  #excuses = 0;
  #tickAt = performance.now();

  constructor(nc: NatsConnection, owned: Owned | undefined) {
    this.#nc = nc;
    this.#uplink = owned?.uplink ?? new Uplink();
    const { heartbeats } = (nc as Internals).protocol ?? {};
    this.#isOwned = owned !== undefined && heartbeats !== undefined;
    if (this.#isOwned && heartbeats !== undefined) heartbeats.interval = libraryPingMs;
    // A handshake takes at least two round trips.
    this.#roundTripsMs = [(owned?.handshakeMs ?? 0) / 2];
    this.#ticksSincePing = pingEveryTicks;
    this.#socket = socketOf(nc);
    this.#timer = setInterval(() => this.#tick(), tickMs).unref();
  }

  get roundTripMs(): number {
    return Math.min(...this.#roundTripsMs);
  }

  /** A caller-owned connection outlives its users, so monitoring stops when the last user releases it. */
  retain(): () => void {
    this.#users += 1;
    return () => {
      this.#users -= 1;
      if (this.#users > 0 || this.#isOwned) return;
      clearInterval(this.#timer);
      monitors.delete(this.#nc);
    };
  }

  /** Keeps the connection open while `work` runs, however late its pongs are. So `work` needs timeouts of its own. */
  async excusingSilence<T>(work: () => Promise<T>): Promise<T> {
    this.#excuses += 1;
    try {
      return await work();
    } finally {
      this.#excuses -= 1;
    }
  }

  /** A ping right behind a large message measures the bandwidth more precisely than the next tick could. */
  published(bytes: number): void {
    if (bytes < LARGE_BYTES || this.#ping !== null || this.#ticksSincePing === 0 || this.#socket === null)
      return;
    // The library has not handed the message to the socket yet.
    this.#writtenAtPing = countersOf(this.#nc, this.#socket).bytesWritten + bytes;
    this.#sendPing({ bytesAhead: bytes, ticks: 0 }, performance.now());
  }

  #tick(): void {
    const previousTickAt = this.#tickAt;
    this.#tickAt = performance.now();
    if (this.#nc.isClosed()) {
      clearInterval(this.#timer);
      return;
    }
    const socket = socketOf(this.#nc);
    if (socket !== this.#socket) this.#reset(socket);
    if (socket === null) return;
    const { bytesRead, bytesWritten } = countersOf(this.#nc, socket);
    this.#read = [...this.#read.slice(-1_000 / tickMs), bytesRead];
    this.#ticksSincePing += 1;
    const bytesAhead = bytesWritten - this.#writtenAtPing;
    if (this.#ping !== null) this.#awaitPong(this.#ping, bytesRead, bytesAhead);
    else if (this.#ticksSincePing >= pingEveryTicks || bytesAhead >= LARGE_BYTES) {
      this.#writtenAtPing = bytesWritten;
      this.#sendPing({ bytesAhead, ticks: 0 }, previousTickAt);
    }
  }

  /** `writtenSince`: the time after which most of the bytes ahead of the ping were written. */
  #sendPing(ping: Ping, writtenSince: number): void {
    const sentAt = performance.now();
    this.#ping = ping;
    this.#ticksSincePing = this.#quietTicks = 0;
    const end = (isAnswered: boolean): void => {
      if (this.#ping !== ping) return;
      this.#ping = null;
      this.isCongested = false;
      if (!isAnswered) return;
      const now = performance.now();
      this.#roundTripsMs = [...this.#roundTripsMs.slice(1 - roundTripSamples), now - sentAt];
      this.#uplink.confirmed(ping.bytesAhead, now - writtenSince);
      const { options } = (this.#nc as Internals).protocol ?? {};
      if (this.#isOwned && options !== undefined) options.timeout = dialTimeoutMs(this.roundTripMs);
    };
    this.#nc.flush().then(
      () => end(true),
      () => end(false),
    );
  }

  #awaitPong(ping: Ping, bytesRead: number, bytesBehind: number): void {
    const isReceiving = bytesRead - (this.#read[0] ?? 0) >= transferBytesPerSecond;
    const hasGrown = bytesRead > (this.#read.at(-2) ?? 0);
    ping.ticks += 1;
    this.#quietTicks = isReceiving && hasGrown ? 0 : this.#quietTicks + 1;
    if (this.#excuses > 0) this.#quietTicks = 0;
    const waitedMs = ping.ticks * tickMs - this.roundTripMs;
    const link = { roundTripMs: this.roundTripMs, backlogBytes: ping.bytesAhead + bytesBehind };
    const isSending = waitedMs < this.#uplink.allowanceMs(ping.bytesAhead, link);
    this.isCongested = waitedMs > tickMs && (isReceiving || isSending);
    const isOverdue =
      this.#quietTicks * tickMs >= pongPatienceMs + Math.floor(this.roundTripMs / tickMs) * tickMs;
    if (!isOverdue || isSending || !this.#isOwned) return;
    this.#uplink.cut(ping.bytesAhead);
    this.#ping = null;
    // Closes the socket. The library dials again if the connection's options say so.
    (this.#nc as Internals).protocol?.disconnect();
  }

  #reset(socket: object | null): void {
    this.#socket = socket;
    this.epoch += 1;
    this.#read = [];
    this.#writtenAtPing = 0;
    this.#ping = null;
    this.isCongested = false;
  }
}

/** The private parts of nats.js 2 and 3 that are used here. */
interface Internals {
  readonly protocol?: {
    readonly connected?: boolean;
    readonly transport?: { readonly socket?: object };
    readonly heartbeats?: { interval: number };
    readonly options?: { timeout?: number };
    /** What the library calls when its own pings go unanswered. */
    disconnect(): void;
  };
}

/** Returns null while disconnected. */
function socketOf(nc: NatsConnection): object | null {
  const { protocol } = nc as Internals;
  return protocol?.connected === false ? null : (protocol?.transport?.socket ?? nc);
}

/** A WebSocket has no counters. The library's own count only complete messages, and do not restart with a reconnect. */
function countersOf(nc: NatsConnection, socket: Partial<Counters>): Counters {
  const { bytesRead, bytesWritten } = socket;
  if (bytesRead !== undefined && bytesWritten !== undefined) return { bytesRead, bytesWritten };
  const { inBytes, outBytes } = nc.stats();
  return { bytesRead: inBytes, bytesWritten: outBytes };
}
