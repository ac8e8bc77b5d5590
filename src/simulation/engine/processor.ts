/**
 * A CPU core shared by simulated processes. Without one, callbacks take no virtual time. With one, each callback takes a fixed
 * time and later ones queue, so many agents on one core can delay their own heartbeats.
 */
import type { Scheduler } from './scheduler.ts';

export class Processor {
  readonly #callbackMs: number;
  #freeAtMs = 0;

  /** `callbackMs`: how long each callback keeps the core busy. */
  constructor({ callbackMs }: { readonly callbackMs: number }) {
    this.#callbackMs = callbackMs;
  }

  /** Runs a callback once all earlier ones are done. */
  take(scheduler: Scheduler, run: () => void): void {
    const startsAtMs = Math.max(scheduler.now, this.#freeAtMs);
    this.#freeAtMs = startsAtMs + this.#callbackMs;
    if (startsAtMs > scheduler.now) scheduler.at(startsAtMs, run);
    else run();
  }
}
