/**
 * Measures recovery time: from the end of a round of faults until a new request is acknowledged. If the next round starts first,
 * the measurement pauses during that round.
 */
export interface RecoveryOptions {
  /** Sends a request, and resolves when it is acknowledged. */
  readonly untilAcknowledged: () => Promise<void>;
  /** Monotonic. */
  readonly now: () => number;
}

export class Recovery {
  readonly #options: RecoveryOptions;
  #isWaiting = false;
  /** Null during a round of faults, or when no recovery is pending. */
  #since: number | null = null;
  #spentMs = 0;
  #count = 0;
  #longestMs = 0;

  constructor(options: RecoveryOptions) {
    this.#options = options;
  }

  /** How many were measured. */
  get count(): number {
    return this.#count;
  }

  /** Null if a recovery never completed. */
  get longestMs(): number | null {
    return this.#isWaiting ? null : this.#longestMs;
  }

  /** A round with faults begins. */
  struck(): void {
    if (this.#since !== null) this.#spentMs += this.#options.now() - this.#since;
    this.#since = null;
  }

  /** A round has ended, and its faults are undone. */
  healed(): void {
    this.#since ??= this.#options.now();
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    // A refusal is reported separately, and leaves this recovery pending.
    this.#options.untilAcknowledged().then(
      () => {
        this.#acknowledged();
      },
      () => undefined,
    );
  }

  #acknowledged(): void {
    this.struck();
    this.#count += 1;
    this.#longestMs = Math.max(this.#longestMs, Math.round(this.#spentMs));
    this.#spentMs = 0;
    this.#isWaiting = false;
  }
}
