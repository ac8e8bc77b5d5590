/**
 * Extra time for appending a large entry over a slow link. The first try on an unmeasured link gets none, so that a failed broker
 * is noticed as quickly as with a small entry. A retry runs on a fresh connection, which shows that the broker answers, and gets
 * more. Across a leaf connection the first try gets the full allowance, because a retry would only queue behind it.
 */
import { TransferRate } from '../../lib/transfer-rate.ts';

/** Extra time for the second try, in multiples of `appendTimeoutMs`. */
const SECOND_TRY_TIMEOUTS = 3;
/** The third try gets the full allowance for its size. If that fails too, the link is not the cause. */
const EXTENDED_TRIES_MAX = 2;

export class AppendPatience {
  readonly #rate = new TransferRate();
  readonly #timeoutMs: number;
  /** Tries of the current entry that timed out. */
  #timeouts = 0;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  nextEntry(): void {
    this.#timeouts = 0;
  }

  extraMs(bytes: number, isRemote: boolean): number {
    if (this.#timeouts > EXTENDED_TRIES_MAX) return 0;
    const allowanceMs = this.#rate.allowanceMs(bytes);
    if (isRemote || this.#rate.isKnown || this.#timeouts === EXTENDED_TRIES_MAX) return allowanceMs;
    return Math.min(allowanceMs, this.#timeouts * SECOND_TRY_TIMEOUTS * this.#timeoutMs);
  }

  /** A try has ended. `isAnswered`: the broker stored or refused the entry. */
  tried(bytes: number, elapsedMs: number, isAnswered: boolean): void {
    if (isAnswered) this.#rate.record(bytes, elapsedMs);
    // A timer may fire a moment early.
    else if (elapsedMs > 0.9 * this.#timeoutMs) {
      this.#timeouts += 1;
      this.#rate.failed(bytes);
    }
  }
}
