/**
 * A map from consecutive integers, in blocks of neighbours. A single `Map` rehashes all of its entries when it grows, which blocks
 * the event loop for half a second at a million.
 */
import { getOrMake } from './get-or-make.ts';

const BLOCK = 4_096;
const blockOf = (key: number): number => Math.floor(key / BLOCK);

export class BlockMap<Value> {
  readonly #blocks = new Map<number, Map<number, Value>>();

  has(key: number): boolean {
    return this.#blocks.get(blockOf(key))?.has(key) === true;
  }

  get(key: number): Value | undefined {
    return this.#blocks.get(blockOf(key))?.get(key);
  }

  set(key: number, value: Value): void {
    getOrMake(this.#blocks, blockOf(key), () => new Map<number, Value>()).set(key, value);
  }

  delete(key: number): void {
    const block = this.#blocks.get(blockOf(key));
    if (block?.delete(key) === true && block.size === 0) this.#blocks.delete(blockOf(key));
  }

  /** Visits the values in no particular order. */
  forEach(visit: (value: Value, key: number) => void): void {
    for (const block of this.#blocks.values()) block.forEach(visit);
  }
}
