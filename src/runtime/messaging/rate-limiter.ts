/**
 * Limits each sender's messages and processing time per second. Excess messages are rejected unparsed, so a flood costs only the
 * work of receiving it.
 *
 * Agents are identified by subject, which permissions enforce, so none can use up another's limit. Clients are identified by
 * reply subject, which they choose freely, so all clients together have a limit too.
 */
import type { Clock } from '../../ports.ts';

/** `hear`: process it. `refuse`: over the limit, reply with an error. `ignore`: so far over that replies would be a flood too. */
export type RateVerdict = 'hear' | 'refuse' | 'ignore';

export interface RateLimits {
  /** Messages per sender. */
  readonly perSecondMax: number;
  /** Processing time per second for all senders together. Default: unlimited. */
  readonly busyMsMax?: number;
}

interface Used {
  heard: number;
  refused: number;
  busyMs: number;
}

const WINDOW_MS = 1_000;
/** Processing time per sender per window. */
const SENDER_MS_MAX = 500;
/** Refusal replies per sender per window. */
const REFUSALS_MAX = 1_000;
/** Distinct senders per window. Further senders are ignored until the next window. */
const SENDERS_MAX = 20_000;

export class RateLimiter {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #limits: RateLimits;
  readonly #used = new Map<string | null, Used>();
  readonly #usedOperations = new Set<string>();
  #busyMs = 0;
  #since = -Infinity;

  constructor(clock: Pick<Clock, 'now'>, limits: RateLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Counts a message and returns its verdict. `from` is null for an unidentified sender. */
  take(from: string | null): RateVerdict {
    const used = this.#usedBy(from);
    if (used === null) return 'ignore';
    const { perSecondMax, busyMsMax = Infinity } = this.#limits;
    if (used.heard < perSecondMax && used.busyMs < SENDER_MS_MAX && this.#busyMs < busyMsMax) {
      used.heard += 1;
      return 'hear';
    }
    used.refused += 1;
    return used.refused <= REFUSALS_MAX ? 'refuse' : 'ignore';
  }

  /**
   * Processes an admitted message, and charges the elapsed time to its sender. The first message of each operation is free: it makes the
   * process compile a schema and code, which on a slow machine can take a sender's whole budget. `operation` must come from a fixed set.
   */
  charge(from: string | null, operation: string, look: () => void): void {
    if (!this.#usedOperations.has(operation)) {
      this.#usedOperations.add(operation);
      look();
      return;
    }
    const startedAt = this.#clock.now();
    look();
    const ms = this.#clock.now() - startedAt;
    this.#busyMs += ms;
    const used = this.#used.get(from);
    if (used !== undefined) used.busyMs += ms;
  }

  #usedBy(from: string | null): Used | null {
    const now = this.#clock.now();
    if (now - this.#since >= WINDOW_MS) {
      this.#since = now;
      this.#busyMs = 0;
      this.#used.clear();
    }
    const known = this.#used.get(from);
    if (known !== undefined) return known;
    if (this.#used.size >= SENDERS_MAX) return null;
    const used = { heard: 0, refused: 0, busyMs: 0 };
    this.#used.set(from, used);
    return used;
  }
}
