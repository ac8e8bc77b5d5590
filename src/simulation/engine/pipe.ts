/**
 * One direction of a TCP connection: delivers in order, after a latency. A cut delays delivery until the heal and loses
 * nothing. After `discard`, everything is dropped.
 */
import type { Laws } from './laws.ts';
import type { SeededRandom } from './random.ts';

type Arrival = () => void;

/** Delivered items are removed from the queue in batches of this size. */
const TRIM_AT = 1_024;

export class Pipe {
  readonly #laws: Laws;
  readonly #random: SeededRandom;
  readonly #hand: (arrival: Arrival) => void;
  #queue: Arrival[] = [];
  #head = 0;
  /** Number of arrivals that came due during a cut. */
  #stalled = 0;
  #isCut = false;
  #isDiscarded = false;
  #lastAtMs = 0;

  constructor(of: { laws: Laws; random: SeededRandom; hand: (arrival: Arrival) => void }) {
    this.#laws = of.laws;
    this.#random = of.random;
    this.#hand = of.hand;
  }

  get isEmpty(): boolean {
    return this.#head === this.#queue.length;
  }

  send(arrival: Arrival): void {
    if (this.#isDiscarded) return;
    this.#queue.push(arrival);
    this.#schedule();
  }

  /** Holds everything sent from now on until at least `ms` from now. */
  stall(ms: number): void {
    this.#lastAtMs = Math.max(this.#lastAtMs, this.#laws.scheduler.now + ms);
  }

  cut(): void {
    this.#isCut = true;
  }

  heal(): void {
    this.#isCut = false;
    for (; this.#stalled > 0; this.#stalled -= 1) this.#schedule();
  }

  discard(): void {
    this.#isDiscarded = true;
    this.#queue = [];
    this.#head = 0;
  }

  #schedule(): void {
    const atMs = this.#laws.scheduler.now + this.#random.within(this.#laws.constants.latencyMs);
    this.#lastAtMs = Math.max(this.#lastAtMs, atMs);
    this.#laws.scheduler.at(this.#lastAtMs, this.#arrive);
  }

  /** Each send schedules one call, which delivers the oldest queued item. */
  readonly #arrive = (): void => {
    if (this.#isDiscarded) return;
    if (this.#isCut) {
      this.#stalled += 1;
      return;
    }
    const arrival = this.#queue[this.#head];
    if (arrival === undefined) return;
    this.#head += 1;
    if (this.#head === this.#queue.length || this.#head === TRIM_AT) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
    this.#hand(arrival);
  };
}
