/**
 * One process's estimate of ledger time (see docs/internals/design.md): an anchor, plus the monotonic time since then. It is never
 * before the last entry. A process that has seen no live entry learns it from other agents. The wall clock is only the last resort, so
 * a wrong clock cannot expire every timer at a fail-over.
 *
 * An entry may arrive minutes after it was written, so its time is only a lower bound of the present. It moves the estimate forward
 * freely, but back only by as much as this machine's clock can have gained since the estimate was last known to be right.
 */
import type { Clock } from '../../ports.ts';

/** How much faster than the leader's clock this one may run. */
const DRIFT = 0.001;

interface Reading {
  readonly at: number;
  /** Monotonic time. */
  readonly heardAt: number;
}

export class LedgerTime {
  readonly #clock: Clock;
  #anchor: Reading | null = null;
  /** A ledger time that the fleet is known to have reached. Never ahead of the estimate. */
  #reached: Reading = { at: -Infinity, heardAt: 0 };
  /** Monotonic time at which this process last began to lead. */
  #takenAt = -Infinity;
  #last = 0;

  constructor(clock: Clock) {
    this.#clock = clock.ledgerClock ?? clock;
  }

  /** Records an entry's time. `isLive` is false for a replayed entry. */
  hear(at: number, isLive: boolean): void {
    this.#last = Math.max(this.#last, at);
    if (isLive) this.#anchorAt(Math.max(at, this.#earliest()));
    // The anchor may come from a message that arrived late.
    else if (this.isAnchored && at > this.#estimate()) this.#anchorAt(at);
  }

  /** Adopts the ledger time reported by another process, unless it is already anchored. */
  learn(at: number): void {
    if (this.#anchor === null) this.#anchorAt(Math.max(this.#last, at));
  }

  /**
   * Like `learn`, for the time in a leader's directives. It leaves an anchored estimate alone, but shows how little the clock has
   * drifted. Without that, a day without entries would let a late one set the time back by more than a minute.
   */
  confirm(at: number): void {
    this.learn(at);
    const reached = Math.min(at, this.#estimate());
    if (reached > this.#earliest()) this.#reached = { at: reached, heardAt: this.#clock.now() };
  }

  /**
   * Call with the time in a leader's reply to a request that was sent `roundTripMs` ago. Unlike an entry, a reply has a known greatest
   * age, so it also corrects an estimate that is ahead: one from a wrong peer, or from the ledger before a restore.
   */
  synchronize(at: number, roundTripMs: number): void {
    this.learn(at);
    // The reply may come from this process's predecessor, and a leader's time must not jump.
    if (this.#takenAt >= this.#clock.now() - roundTripMs) return;
    const estimate = this.#estimate();
    // The leader has rounded its time down.
    const latest = at + 1 + roundTripMs;
    if (estimate < at) this.#anchorAt(at);
    else if (estimate > latest) this.#anchorAt(latest);
  }

  /** Whether the time derives from the fleet rather than from this machine's wall clock. */
  get isAnchored(): boolean {
    return this.#anchor !== null;
  }

  /** Anchors the time at this process's own estimate. Call when it starts writing entries. */
  take(): void {
    this.#takenAt = this.#clock.now();
    this.#anchorAt(this.now());
  }

  now(): number {
    return Math.max(this.#last, Math.floor(this.#estimate()));
  }

  #estimate(): number {
    if (this.#anchor === null) return this.#clock.wallNow();
    return this.#anchor.at + this.#clock.now() - this.#anchor.heardAt;
  }

  /** The earliest time that it can be now. */
  #earliest(): number {
    return this.#reached.at + (1 - DRIFT) * (this.#clock.now() - this.#reached.heardAt);
  }

  #anchorAt(at: number): void {
    this.#anchor = this.#reached = { at, heardAt: this.#clock.now() };
  }
}
