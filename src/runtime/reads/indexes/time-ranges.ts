/** The range of times in each block of 1,024 tasks (a zone map), so that a filter by time skips the blocks outside it. */
import type { TimeRange } from '../../../domain/tasks/filters.ts';
import { Bitmap, chunkOf } from '../../../lib/bitmap.ts';

export class TimeRanges {
  readonly #ranges = new Map<number, { first: number; last: number }>();

  add(ordinal: number, at: number): void {
    const range = this.#ranges.get(chunkOf(ordinal));
    if (range === undefined) this.#ranges.set(chunkOf(ordinal), { first: at, last: at });
    else if (at > range.last) range.last = at;
    else if (at < range.first) range.first = at;
  }

  /** Forgets the block of a dropped task if `kept` has nothing else in it. */
  drop(ordinal: number, kept: Bitmap): void {
    if (kept.chunk(chunkOf(ordinal)) === undefined) this.#ranges.delete(chunkOf(ordinal));
  }

  /** A superset of the ordinals with a time in this range. */
  candidates({ since = -Infinity, until = Infinity }: TimeRange): Bitmap {
    const set = new Bitmap();
    for (const [index, { first, last }] of this.#ranges) if (last >= since && first <= until) set.fill(index);
    return set;
  }
}
