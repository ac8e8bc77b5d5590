/**
 * The faults under which a broker holds a message and cannot load it. nats-server then answers "no message found", as it does for a
 * message that was never stored, while the stream's bounds and its list of subjects still count the message. Writes are unaffected.
 */
import type { SeededRandom } from '../engine/random.ts';

/** A sequence, or the subject of a part of a snapshot. */
type Key = number | string;

export class ReadFaults {
  readonly #random: SeededRandom;
  readonly #damaged = new Set<Key>();
  #isFailing = false;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Whether no message can be loaded, as on a server without file descriptors. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  hides(key: Key): boolean {
    return this.#isFailing || this.#damaged.has(key);
  }

  fail(): void {
    this.#isFailing = true;
  }

  /** Damages each of these messages with the probability `share`, on the replica that leads the stream. */
  damage(keys: Iterable<Key>, share: number): void {
    for (const key of keys) if (this.#random.next() < share) this.#damaged.add(key);
  }

  /** Another replica leads the stream, and it has every message. */
  moveLeadership(): void {
    this.#damaged.clear();
  }

  recover(): void {
    this.#isFailing = false;
  }
}
