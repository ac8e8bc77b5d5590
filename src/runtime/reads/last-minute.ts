/** A sliding sum over the last minute of ledger time, in one-second buckets. Reads do not advance it: `now` is only an estimate. */
const WINDOW_SECONDS = 60;

export class LastMinute {
  readonly #seconds = new Float64Array(WINDOW_SECONDS);
  /** The latest bucket, in seconds since 1970. */
  #newest = 0;

  /** `at` is ledger time. Amounts older than the window are ignored. */
  add(at: number, amount = 1): void {
    const second = secondOf(at);
    if (second <= this.#newest - WINDOW_SECONDS) return;
    this.#advance(second);
    this.#seconds[second % WINDOW_SECONDS] = (this.#seconds[second % WINDOW_SECONDS] as number) + amount;
  }

  sum(now: number): number {
    let sum = 0;
    const first = Math.max(secondOf(now), this.#newest) - WINDOW_SECONDS + 1;
    for (let second = Math.max(0, first); second <= this.#newest; second += 1)
      sum += this.#seconds[second % WINDOW_SECONDS] as number;
    return sum;
  }

  #advance(second: number): void {
    const from = Math.max(this.#newest, second - WINDOW_SECONDS);
    for (let each = from + 1; each <= second; each += 1) this.#seconds[each % WINDOW_SECONDS] = 0;
    this.#newest = Math.max(this.#newest, second);
  }
}

function secondOf(at: number): number {
  return Math.floor(at / 1_000);
}
