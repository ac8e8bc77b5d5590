/**
 * Random fault injection. Each fault has a rate (its probability per opportunity) and its own random generator, so changing
 * one rate does not affect the others. All rates default to 0.
 */
import type { Range, SeededRandom } from './random.ts';

/**
 * Probabilities in [0, 1]. The first four apply to each delivery of a core message, never to ledger traffic. Faults of appends
 * and acknowledgements also apply to snapshot chunks. `readUnavailable` also applies to purges and removals, which then may or
 * may not take effect.
 */
export interface FaultRates {
  /** A message is never delivered. */
  readonly drop: number;
  /** A message is delivered twice. */
  readonly duplicate: number;
  /** A message, and all later ones on that connection, arrives up to 2 s late. */
  readonly delay: number;
  /** A message is overtaken by messages from other connections for up to 200 ms. */
  readonly reorder: number;
  /** An append is neither stored nor answered. */
  readonly appendLost: number;
  /** An append reaches the stream 0.5–60 s late, and is then subject to compare-and-set. */
  readonly appendDelayed: number;
  /** An append is stored, but its acknowledgement is lost. */
  readonly ackLost: number;
  /** An append gets "no responders" (503) and is not stored. */
  readonly notStored: number;
  /** An append is in flight for 1–6 s before it is stored. Meanwhile retries are refused and its sequence reads as absent. */
  readonly commitSlow: number;
  /** An append is in flight for 1–6 s and is then lost with the stream leader: never stored, never answered. */
  readonly commitDies: number;
  /** The stream leader fails: 4–10 s of silence, or 503, before the stream answers again. */
  readonly failOver: number;
  /** A re-send of a stored entry is answered `stored` with its sequence, and not `refused`. */
  readonly ackRepeated: number;
  /** A read gets no reply, or fails as unavailable. */
  readonly readUnavailable: number;
  /** A read is answered by a former stream leader that lacks the newest entries. */
  readonly readStale: number;
  /** Opening a ledger connection fails. */
  readonly connectUnavailable: number;
  /** A follower stops at some entry and must be restarted. */
  readonly followerStops: number;
  /** A follower receives an entry, and all after it, up to 5 s late. */
  readonly followerLate: number;
  /** Bytes held back by a cut arrive after the heal, although their sender has closed the connection. */
  readonly bytesLinger: number;
}

export type Fault = keyof FaultRates;

const none: FaultRates = {
  drop: 0,
  duplicate: 0,
  delay: 0,
  reorder: 0,
  appendLost: 0,
  appendDelayed: 0,
  ackLost: 0,
  notStored: 0,
  commitSlow: 0,
  commitDies: 0,
  failOver: 0,
  ackRepeated: 0,
  readUnavailable: 0,
  readStale: 0,
  connectUnavailable: 0,
  followerStops: 0,
  followerLate: 0,
  bytesLinger: 0,
};

export class Faults {
  readonly #random: SeededRandom;
  readonly #generators = new Map<Fault, SeededRandom>();
  #rates = none;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  get rates(): FaultRates {
    return this.#rates;
  }

  /** Sets the given rates, and all others to 0. */
  set(rates: Partial<FaultRates>): void {
    this.#rates = { ...none, ...rates };
  }

  strikes(fault: Fault): boolean {
    const rate = this.#rates[fault];
    return rate > 0 && this.#generator(fault).next() < rate;
  }

  /** Draws a fault's magnitude from that fault's generator. */
  within(fault: Fault, range: Range): number {
    return this.#generator(fault).within(range);
  }

  #generator(fault: Fault): SeededRandom {
    const known = this.#generators.get(fault);
    if (known !== undefined) return known;
    const made = this.#random.fork(fault);
    this.#generators.set(fault, made);
    return made;
  }
}
