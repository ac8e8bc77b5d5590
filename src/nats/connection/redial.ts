/**
 * Backoff for reconnecting to NATS. The first attempt is immediate. Later delays grow, with jitter, so that agents that lost
 * the broker together do not reconnect together. The maximum delay depends on the failure: an unreachable server may return at
 * any time and agents must follow quickly, whereas rejected credentials stay rejected until an operator acts.
 *
 * A connection that breaks soon after opening counts as a failure. Only a stable connection resets the backoff.
 */
import { backoffMs } from '../../lib/backoff.ts';
import type { Bus, Clock, Random } from '../../ports.ts';

/** `unready`: the server responds, but its JetStream does not yet. */
export type DialFailure = 'away' | 'unready' | 'refused';

/** The maximum for `away` is below `unreachableMs`, after which an agent that has not reconnected is declared dead. */
const paces: Readonly<Record<DialFailure, { readonly baseMs: number; readonly maxMs: number }>> = {
  away: { baseMs: 100, maxMs: 1_500 },
  unready: { baseMs: 50, maxMs: 250 },
  refused: { baseMs: 1_000, maxMs: 10_000 },
};
/** A connection counts as stable after this long. */
const holdMs = 10_000;
/** The library counts whole milliseconds, so it may ask slightly before the attempt is due. */
const roundingMs = 2;

export class Redial {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #random: Pick<Random, 'next'>;
  /** Consecutive failures other than rejected credentials. `#refusals` counts those. */
  #failures = 0;
  #refusals = 0;
  #failedAt = -Infinity;
  #waitMs = 0;
  /** When the connection opened, or null if the latest attempt failed or is in progress. */
  #worksSince: number | null = null;

  constructor(parts: { readonly clock: Pick<Clock, 'now'>; readonly random: Pick<Random, 'next'> }) {
    this.#clock = parts.clock;
    this.#random = parts.random;
  }

  /** Time until the next attempt; 0 if it is due. */
  get leftMs(): number {
    return Math.max(0, this.#failedAt + this.#waitMs - this.#clock.now());
  }

  /** Delay between the latest failure and the next attempt. */
  get waitMs(): number {
    return this.#waitMs;
  }

  opened(): void {
    this.#worksSince ??= this.#clock.now();
  }

  /** Records the loss of an open connection. */
  broke(): void {
    if (!this.#hasHeld) this.failed('away');
  }

  failed(why: DialFailure): void {
    if (this.#hasHeld) this.#failures = this.#refusals = 0;
    this.#worksSince = null;
    if (why === 'refused') {
      this.#refusals += 1;
      this.#failures = 0;
    } else {
      // Two consecutive failures of another kind end a series of refusals.
      if (this.#failures > 0) this.#refusals = 0;
      this.#failures += 1;
    }
    const failures = why === 'refused' ? this.#refusals : this.#failures;
    this.#waitMs = backoffMs({ failures, ...paces[why], randomness: this.#random.next() });
    this.#failedAt = this.#clock.now();
  }

  /** Reclassifies the latest failure as rejected credentials. */
  wasRefused(): void {
    const at = this.#failedAt;
    this.failed('refused');
    this.#failedAt = at;
  }

  get #hasHeld(): boolean {
    return this.#worksSince !== null && this.#clock.now() - this.#worksSince >= holdMs;
  }
}

/**
 * The library's `reconnectDelayHandler`. The library calls it before considering each server, and dials if the returned delay
 * has passed, by the wall clock, since it last dialled that server. Every server of a cluster therefore gets an immediate
 * first attempt. `-Infinity` forces a dial even if the wall clock has stepped backwards.
 */
export function delayBefore(redial: Redial): () => number {
  return () => {
    if (redial.leftMs > roundingMs) return redial.waitMs;
    // The library does not report failed dials, so assume failure. `opened` records a success.
    redial.failed('away');
    return -Infinity;
  };
}

/**
 * Calls `run(true)` once the next attempt is due and the bus is connected, or `run(false)` after `patienceMs`. Waiting for the
 * bus keeps other connections from dialling an unreachable broker too.
 */
export function onceDue(
  host: {
    readonly bus: Pick<Bus, 'isOnline' | 'onStatus'>;
    readonly clock: Clock;
    readonly redial: Redial;
    readonly isClosed: () => boolean;
  },
  patienceMs: number,
  run: (isDue: boolean) => void,
): void {
  const { bus, clock, redial } = host;
  const isDue = (): boolean => bus.isOnline && redial.leftMs === 0;
  if (isDue()) {
    run(true);
    return;
  }
  const until = clock.now() + patienceMs;
  const look = (): void => {
    clock.clearTimeout(timer);
    const patienceLeftMs = host.isClosed() ? 0 : until - clock.now();
    if (isDue() || patienceLeftMs <= 0) {
      status.close();
      run(isDue());
    } else
      timer = clock.setTimeout(look, bus.isOnline ? Math.min(redial.leftMs, patienceLeftMs) : patienceLeftMs);
  };
  const status = bus.onStatus(look);
  let timer = clock.setTimeout(look, 0);
}
