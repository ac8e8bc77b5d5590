/** A timer that is set again and again: at most one call is pending. */
import type { Clock, TimerHandle } from '../../ports.ts';

export class Timeout {
  readonly #clock: Clock;
  #handle: TimerHandle | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** False again by the time that its call runs. */
  get isSet(): boolean {
    return this.#handle !== null;
  }

  /** Takes the place of the call that is pending. */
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
