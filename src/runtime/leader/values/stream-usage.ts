/** What this leader has written to the value stream: the size of each message, and how fast data turns into garbage. Compaction plans by both. */

/** One grace, or a little more, during which the leader counted. */
interface Period {
  readonly since: number;
  readonly liveBytes: number;
  written: number;
}

/** Older messages are taken to be of equal size, like those of earlier leaders. */
const SIZES_MAX = 262_144;

export class StreamUsage {
  readonly #sizes = new Map<number, number>();
  #period: Period | null = null;
  /** The churn of the last period that is over. */
  #past = 0;
  #current = 0;

  /** By sequence, roughly oldest first. */
  get sizes(): ReadonlyMap<number, number> {
    return this.#sizes;
  }

  /** The bytes that were written within a grace, other than copies, and by which the live bytes have not grown. */
  get churn(): number {
    return Math.max(this.#current, this.#past);
  }

  /** Call when the stream has acknowledged a message. */
  wrote(sequence: number, bytes: number): void {
    this.#sizes.set(sequence, bytes);
    if (this.#period !== null) this.#period.written += bytes;
  }

  /** Call when compaction has written this many bytes. */
  copied(bytes: number): void {
    if (this.#period !== null) this.#period.written -= bytes;
  }

  /** Call after each inspection of the stream, with the sequence at which it begins. */
  update(
    now: number,
    { first, liveBytes, graceMs }: { first: number; liveBytes: number; graceMs: number },
  ): void {
    for (const sequence of this.#sizes.keys()) {
      if (sequence >= first && this.#sizes.size <= SIZES_MAX) break;
      this.#sizes.delete(sequence);
    }
    const period = (this.#period ??= { since: now, liveBytes, written: 0 });
    this.#current = Math.max(0, period.written - Math.max(0, liveBytes - period.liveBytes));
    if (now < period.since + graceMs) return;
    this.#past = this.#current;
    this.#period = { since: now, liveBytes, written: 0 };
  }

  /** Call when the stream's sequences may be used again. */
  forgetSizes(): void {
    this.#sizes.clear();
  }
}
