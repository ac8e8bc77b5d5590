/**
 * How long a way to NATS waits before it dials again. The first try is at once, the later ones wait longer and longer,
 * with jitter, so that agents which lost the broker at the same moment do not come back at the same moment. The ceiling
 * depends on why it failed: a server that is away may return at any time, and agents must be back soon after it; refused
 * credentials stay refused until somebody changes something.
 *
 * A connection that breaks soon after it was opened counts as a failure: only one that holds ends the series.
 */
import { backoffMs } from '../../lib/backoff.ts';
import type { Bus, Clock, Random } from '../../ports.ts';

/** `unready`: the server answers, and its JetStream does not yet. */
export type DialFailure = 'away' | 'unready' | 'refused';

/** `away`: below `unreachableMs`, after which an agent that has not come back counts as dead. */
const paces: Readonly<Record<DialFailure, { readonly baseMs: number; readonly maxMs: number }>> = {
  away: { baseMs: 100, maxMs: 1_500 },
  unready: { baseMs: 50, maxMs: 250 },
  refused: { baseMs: 1_000, maxMs: 10_000 },
};
/** A connection has held, once it has worked for so long. */
const holdMs = 10_000;
/** The library counts in whole milliseconds, and would dial a moment before it is due. */
const roundingMs = 2;

export class Redial {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #random: Pick<Random, 'next'>;
  /** Failures in a row that were no refusals, and refusals in a row. */
  #failures = 0;
  #refusals = 0;
  #failedAt = -Infinity;
  #waitMs = 0;
  /** Since when it works; null: the latest try failed, or is under way. */
  #worksSince: number | null = null;

  constructor(parts: { readonly clock: Pick<Clock, 'now'>; readonly random: Pick<Random, 'next'> }) {
    this.#clock = parts.clock;
    this.#random = parts.random;
  }

  /** Until the next try; 0: now. */
  get leftMs(): number {
    return Math.max(0, this.#failedAt + this.#waitMs - this.#clock.now());
  }

  /** From the latest failure to the next try. */
  get waitMs(): number {
    return this.#waitMs;
  }

  opened(): void {
    this.#worksSince ??= this.#clock.now();
  }

  /** A connection that was open broke. */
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
      // The failure before this one was no refusal, either.
      if (this.#failures > 0) this.#refusals = 0;
      this.#failures += 1;
    }
    const failures = why === 'refused' ? this.#refusals : this.#failures;
    this.#waitMs = backoffMs({ failures, ...paces[why], chance: this.#random.next() });
    this.#failedAt = this.#clock.now();
  }

  /** The latest failure was a refusal, which is known only now. */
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
 * The library's `reconnectDelayHandler`. The library asks it before each look at a server, and dials if the wait has passed
 * since it dialled that server last, by the wall clock; so every server of a cluster gets a first try at once. After a step
 * backwards of that clock it would wait until the old time is reached again: `-Infinity` makes it dial now.
 */
export function delayBefore(redial: Redial): () => number {
  return () => {
    if (redial.leftMs > roundingMs) return redial.waitMs;
    // Nobody says that a dial of the library failed. One that works is told by `opened`.
    redial.failed('away');
    return -Infinity;
  };
}

/**
 * Runs when the next try is due and the bus is connected: the bus looks for the broker, and whatever else needs it waits
 * for that instead of looking too. After `patienceMs` it runs with `false`.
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
