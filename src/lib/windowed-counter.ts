/**
 * Counts what happened in a sliding window of time, in buckets of equal length, optionally by key. The window ends at the latest
 * time given to `at` or `advance`. Reads do not move it, because their times may be estimates.
 */
import { getOrMake } from './get-or-make.ts';

export interface WindowShape<Bucket> {
  readonly bucketMs: number;
  /** A multiple of `bucketMs`. The oldest bucket kept is the one that contains the window's end minus this. */
  readonly windowMs: number;
  /** Keys counted at once. Further ones are ignored until others have been idle for a whole window. Default: unlimited. */
  readonly keysMax?: number;
  readonly empty: () => Bucket;
}

export class WindowedCounter<Bucket> {
  readonly #shape: WindowShape<Bucket>;
  /** By key, then by time divided by `bucketMs`. */
  readonly #keys = new Map<string, Map<number, Bucket>>();
  #oldest = -Infinity;
  /** The bucket that was found last. Nearly every event goes into the same one as the event before it. */
  #last: { readonly key: string; readonly index: number; readonly bucket: Bucket } | null = null;

  constructor(shape: WindowShape<Bucket>) {
    this.#shape = shape;
  }

  /** The bucket to add to. If the time has left the window or there is no space for the key, nobody will read that bucket. */
  at(time: number, key = ''): Bucket {
    const index = this.#indexOf(time);
    if (this.#last?.index === index && this.#last.key === key) return this.#last.bucket;
    this.advance(time);
    if (index < this.#oldest || !this.hasCapacityFor(key)) return this.#shape.empty();
    const bucket = getOrMake(
      getOrMake(this.#keys, key, () => new Map()),
      index,
      this.#shape.empty,
    );
    this.#last = { key, index, bucket };
    return bucket;
  }

  /** Moves the window's end forward, and forgets the buckets and keys that leave it. */
  advance(time: number): void {
    const oldest = this.#indexOf(time - this.#shape.windowMs);
    if (oldest <= this.#oldest) return;
    this.#oldest = oldest;
    for (const [key, buckets] of this.#keys) {
      for (const index of buckets.keys()) if (index < oldest) buckets.delete(index);
      if (buckets.size === 0) this.#keys.delete(key);
    }
  }

  hasCapacityFor(key: string): boolean {
    return this.#keys.has(key) || this.#keys.size < (this.#shape.keysMax ?? Infinity);
  }

  keys(): Iterable<string> {
    return this.#keys.keys();
  }

  /** The key's buckets, from the one that contains `from`. By default the whole window. */
  buckets(from = -Infinity, key = ''): Bucket[] {
    const first = this.#indexOf(from);
    const found: Bucket[] = [];
    for (const [index, bucket] of this.#keys.get(key) ?? []) if (index >= first) found.push(bucket);
    return found;
  }

  #indexOf(time: number): number {
    return Math.floor(time / this.#shape.bucketMs);
  }
}

/** The current second and the 59 before it. */
export const lastMinute = { bucketMs: 1_000, windowMs: 59_000 };
