/**
 * Paces the tasks whose changes the leader refuses for the time being, as when a mailbox is full. They may be older than the work that
 * would free capacity, and so are assigned first. The more of them there are, the longer each must stay away. When the whole fleet is
 * full, the leader ignores the delay and calls the task when there is capacity.
 */
import type { Clock } from '../../../ports.ts';

const DELAY_MS = 1_000;
const DELAY_MS_MAX = 300_000;

export class Shortage {
  readonly #clock: Clock;
  #postponed = 0;
  #endsAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock.ledgerClock ?? clock;
  }

  /** Whether this agent has postponed a task lately. */
  get isOngoing(): boolean {
    return this.#clock.now() < this.#endsAt;
  }

  /** Returns the delay until the next attempt of a refused task. */
  postpone(): number {
    this.#postponed = this.isOngoing ? this.#postponed + 1 : 1;
    const delayMs = Math.min(DELAY_MS_MAX, this.#postponed * DELAY_MS);
    this.#endsAt = this.#clock.now() + 2 * delayMs;
    return delayMs;
  }
}
