/** A resettable timer with at most one pending callback. */
import type { Clock, TimerHandle } from '../../ports.ts';

export class Timeout {
  readonly #clock: Clock;
  #handle: TimerHandle | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Already false when the callback runs. */
  get isSet(): boolean {
    return this.#handle !== null;
  }

  /** Replaces any pending callback. */
  set(ms: number, run: () => void): void {
    this.clear();
    this.#handle = this.#clock.setTimeout(() => {
      this.#handle = null;
      run();
    }, ms);
  }

  clear(): void {
    if (this.#handle !== null) this.#clock.clearTimeout(this.#handle);
    this.#handle = null;
  }
}
