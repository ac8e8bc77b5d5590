/**
 * Histogram of a leader's append latency, from sending to confirmation, since its term began. It travels in heartbeats, and its
 * counters are cumulative so that a missed heartbeat loses nothing.
 */

/** Upper bounds of the buckets. Slower appends are included only in `count` and `sumMs`. */
export const appendBucketsMs = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000] as const;

export interface AppendFigures {
  /** Cumulative: the number of appends that took at most the bound with the same index. */
  readonly buckets: readonly number[];
  readonly sumMs: number;
  readonly count: number;
}

export class AppendTimes {
  /** Non-cumulative counts per bucket, plus an overflow bucket. */
  readonly #counts = new Array<number>(appendBucketsMs.length + 1).fill(0);
  #sumMs = 0;

  add(ms: number): void {
    const found = appendBucketsMs.findIndex((bound) => ms <= bound);
    const place = found === -1 ? appendBucketsMs.length : found;
    this.#counts[place] = (this.#counts[place] ?? 0) + 1;
    this.#sumMs += ms;
  }

  figures(): AppendFigures {
    let count = 0;
    const running = this.#counts.map((each) => (count += each));
    return { buckets: running.slice(0, -1), sumMs: Math.round(this.#sumMs * 1_000) / 1_000, count };
  }
}
