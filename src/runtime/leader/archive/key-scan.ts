/**
 * Goes through a table of keys in slices, and collects the rows of those that may leave. It resumes where it has stopped, because the
 * front of the table may hold any number of keys of open work.
 */
import { recordBytes } from '../../../domain/answers/answers-model.ts';
import type { KeyRow } from '../../../domain/archive/rows.ts';
import { keyBytes } from '../../../domain/base/bytes.ts';
import type { Clock } from '../../../ports.ts';

/** A batch is reached with either. */
export interface BatchSize {
  readonly rows: number;
  readonly bytes: number;
}

/** After the end of the table, the scan rests for this long for each key that it has had to skip. */
const REST_MS_PER_SKIP = 0.05;
/** An iterator that waits keeps every table that its map has outgrown, so it is given up after this long. */
const UNUSED_MS = 60_000;

export class KeyScan {
  readonly #clock: Clock;
  readonly #keys: () => Iterator<string, undefined>;
  readonly #rowOf: (key: string) => KeyRow | null;
  #cursor: Iterator<string, undefined> | null = null;
  /** A renewed key moves to the end of the table, and so can be met twice. */
  readonly #found = new Map<string, KeyRow>();
  #foundBytes = 0;
  #skips = 0;
  /** Monotonic times. */
  #usedAt = 0;
  #restsUntil = 0;

  constructor(clock: Clock, keys: () => Iterator<string, undefined>, rowOf: (key: string) => KeyRow | null) {
    this.#clock = clock;
    this.#keys = keys;
    this.#rowOf = rowOf;
  }

  /** Visits at most this many keys. Returns whether the batch is reached. */
  collect({ rows, bytes }: BatchSize, visitsMax: number): boolean {
    const isReached = (): boolean => this.#found.size >= rows || this.#foundBytes >= bytes;
    this.#usedAt = this.#clock.now();
    if (this.#usedAt < this.#restsUntil) return isReached();
    for (let visits = 0; visits < visitsMax && !isReached(); visits += 1) if (!this.#visit()) break;
    return isReached();
  }

  /** The keys of these rows may have changed since they were collected. */
  take(): KeyRow[] {
    const rows = [...this.#found.values()];
    this.#found.clear();
    this.#foundBytes = 0;
    return rows;
  }

  /** Call while no key needs to leave. */
  idle(): void {
    if (this.#found.size > 0) this.take();
    if (this.#cursor !== null && this.#clock.now() > this.#usedAt + UNUSED_MS) this.#rewind();
  }

  /** Returns false at the end of the table. */
  #visit(): boolean {
    this.#cursor ??= this.#keys();
    const key = this.#cursor.next().value;
    if (key === undefined) {
      this.#restsUntil = this.#usedAt + REST_MS_PER_SKIP * this.#skips;
      this.#rewind();
      return false;
    }
    const row = this.#found.has(key) ? null : this.#rowOf(key);
    if (row === null) this.#skips += 1;
    else {
      this.#found.set(key, row);
      this.#foundBytes +=
        keyBytes(key, row.remembered) + (row.answer === undefined ? 0 : recordBytes(row.answer));
    }
    return true;
  }

  #rewind(): void {
    this.#cursor = null;
    this.#skips = 0;
  }
}
