/**
 * Broadcasts a frequently changing view, computed once for all viewers a few times a second. Nothing runs while there are no
 * viewers. Updates are never queued: a slow viewer skips to the newest one.
 */
import type { Clock } from '../../ports.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { Timeout } from '../../runtime/reads/index.ts';
import { closeCodes, Peer, type Socket } from '../sockets/sockets.ts';

export interface DigestOptions {
  readonly clock: Clock;
  readonly log: Log;
  /**
   * Returns the JSON message to send: the same text if nothing has changed, or null if there is nothing to show yet. `hasNewViewer`: a
   * viewer has come since the last message was made.
   */
  readonly make: (hasNewViewer: boolean) => string | null;
}

const DIGEST_INTERVAL_MS = 250;
/** Pause nine times as long as `make` took, so that it uses about a tenth of the time at most. */
const DIGEST_PAUSES = 9;
/** Heartbeat interval. Viewers expect a message at least once a second, and otherwise consider the server gone. */
const DIGEST_KEEPALIVE_MS = 700;
const DIGEST_PING_INTERVAL_MS = 15_000;
const VIEWERS_MAX = 1_000;
const heartbeat = JSON.stringify({ kind: 'beat' });

interface Viewer {
  readonly socket: Socket;
  readonly peer: Peer;
  /** The last digest that was sent to it. */
  seen: string | null;
  publishedAt: number;
  pingedAt: number;
}

export class Digest {
  readonly #options: DigestOptions;
  readonly #viewers = new Set<Viewer>();
  #latest: string | null = null;
  readonly #timer: Timeout;
  #isClosed = false;
  #hasNewViewer = false;

  constructor(options: DigestOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock);
  }

  /** Adds a viewer and sends it the latest digest at once. */
  add(socket: Socket): void {
    const { clock } = this.#options;
    const peer = new Peer(socket, clock);
    if (this.#isClosed) {
      peer.close(closeCodes.goingAway, 'the server is closing');
      return;
    }
    if (this.#viewers.size >= VIEWERS_MAX) {
      peer.close(
        closeCodes.tryLater,
        `the limit of ${VIEWERS_MAX} viewers is reached; try another server, or retry later`,
      );
      return;
    }
    const viewer: Viewer = { socket, peer, seen: null, publishedAt: -Infinity, pingedAt: clock.now() };
    this.#viewers.add(viewer);
    this.#hasNewViewer = true;
    socket.once('close', () => {
      this.#viewers.delete(viewer);
      if (this.#viewers.size === 0) this.#rest();
    });
    if (this.#timer.isSet) this.#tell(viewer);
    else this.#look();
  }

  close(): void {
    this.#isClosed = true;
    this.#end(closeCodes.goingAway, 'the server is closing');
  }

  #look(): void {
    const { clock, log, make } = this.#options;
    const startedAt = clock.now();
    try {
      this.#latest = make(this.#hasNewViewer);
      if (this.#latest !== null) this.#hasNewViewer = false;
    } catch (error) {
      log.error({ err: error }, 'cannot compute the live view');
      this.#end(closeCodes.internal, 'cannot compute the live view');
      return;
    }
    const pauseMs = DIGEST_PAUSES * (clock.now() - startedAt);
    this.#timer.set(Math.min(DIGEST_KEEPALIVE_MS, Math.max(DIGEST_INTERVAL_MS, pauseMs)), () => this.#look());
    for (const viewer of this.#viewers) this.#tell(viewer);
  }

  #tell(viewer: Viewer): void {
    const { socket, peer } = viewer;
    const now = this.#options.clock.now();
    if (now - viewer.pingedAt >= DIGEST_PING_INTERVAL_MS) {
      viewer.pingedAt = now;
      peer.ping();
    }
    // The previous message is still buffered.
    if (socket.bufferedAmount > 0) return;
    const isNew = this.#latest !== null && this.#latest !== viewer.seen;
    if (!isNew && now - viewer.publishedAt < DIGEST_KEEPALIVE_MS) return;
    socket.send(isNew && this.#latest !== null ? this.#latest : heartbeat);
    viewer.publishedAt = now;
    viewer.seen = this.#latest;
  }

  #end(code: number, reason: string): void {
    this.#rest();
    for (const { peer } of this.#viewers) peer.close(code, reason);
    this.#viewers.clear();
  }

  #rest(): void {
    this.#timer.clear();
    this.#latest = null;
  }
}
