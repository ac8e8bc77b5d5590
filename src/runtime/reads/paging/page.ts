/**
 * Pagination over items with positions: those in the intersection of some bitmaps, optionally filtered by a search predicate.
 * Without a search, the cost of a page does not depend on the length of the list.
 */
import { countOf, select, type Bitmap } from '../../../lib/bitmap.ts';
import { sumOf } from '../../../lib/sum.ts';

export interface Slice {
  /** Number of leading items to omit. */
  readonly skip: number;
  /** Maximum items, at least 1. */
  readonly take: number;
  readonly order: 'oldest' | 'newest';
  /** Start after this position. */
  readonly after?: number;
}

export interface Found<T> {
  readonly items: readonly T[];
  /** Number of matches, or null if there were too many items to search. */
  readonly total: number | null;
  /** The next page starts after the item with this key. Null on the last page. */
  readonly next: { readonly after: string; readonly skip: number } | null;
}

/** Maximum items searched for a page that has a match. */
export const SEARCHED_MAX = 10_000;
const SEARCHED_AT_ONCE = 500;
/** Maximum items searched while none matches, about 30 ms of work. It is high because an empty page looks like "no results". */
export const SEARCHED_IN_VAIN_MAX = 200_000;
/** Maximum characters of payloads and errors searched for one request. */
export const SEARCHED_CHARACTERS_MAX = 16_000_000;
const batch = { skip: 0, take: SEARCHED_AT_ONCE };
const directions = { oldest: 'ascending', newest: 'descending' } as const;

export interface PageSource<T> {
  readonly sets: readonly Bitmap[];
  readonly items: Pick<ReadonlyMap<number, T>, 'get'>;
  readonly keyOf: (item: T) => string;
}

type Fits = (position: number) => boolean;
/** The characters that `Fits` reads for an item. */
type CostOf = (position: number) => number;

/** Whether the position comes later in a list of this order than `other`. Every position follows undefined. */
export function follows<P extends number | string>(
  position: P,
  other: P | undefined,
  order: Slice['order'],
): boolean {
  return other === undefined || (order === 'oldest' ? position > other : position < other);
}

export function pageOf<T>(source: PageSource<T>, slice: Slice): Found<T> {
  const { skip, take, order, after } = slice;
  // Fetch one extra item to learn whether there is a next page.
  const positions = select(source.sets, { skip, take: take + 1, order: directions[order], after });
  return { ...shown(source, positions, take), total: countOf(source.sets) };
}

/** Like `pageOf`, with a predicate. A small list is searched completely, so that matches can be counted. */
export function search<T>(
  source: PageSource<T>,
  fits: Fits,
  slice: Slice,
  costOf: CostOf = () => 0,
): Found<T> {
  if (countOf(source.sets) > SEARCHED_MAX) return searchOn(source, fits, slice, costOf);
  const all = select(source.sets, { skip: 0, take: SEARCHED_MAX, order: directions[slice.order] });
  const cost = sumOf(all, costOf);
  return cost > SEARCHED_CHARACTERS_MAX
    ? searchOn(source, fits, slice, costOf)
    : pageOfAll(source, all.filter(fits), slice);
}

/** Every position that is in all sets and after `start`, in ascending order. The sets must not change during iteration. */
export function* positionsIn(sets: readonly Bitmap[], start?: number): Iterable<number> {
  let after = start;
  while (sets.length > 0) {
    const positions = select(sets, { ...batch, order: 'ascending', after });
    yield* positions;
    if (positions.length < SEARCHED_AT_ONCE) return;
    after = positions.at(-1);
  }
}

/** `fitting`: every match, in the order of the page. */
function pageOfAll<T>(source: PageSource<T>, fitting: readonly number[], slice: Slice): Found<T> {
  const { skip, take, order, after } = slice;
  const page = fitting.filter((position) => follows(position, after, order)).slice(skip, skip + take + 1);
  return { ...shown(source, page, take), total: fitting.length };
}

/** Searches until the page is full or the search limit is reached. The next page resumes from there. */
function searchOn<T>(source: PageSource<T>, fits: Fits, slice: Slice, costOf: CostOf): Found<T> {
  const { skip, take, order } = slice;
  const wanted = skip + take + 1;
  const fitting: number[] = [];
  let { after } = slice;
  const searchedMax = (): number => (fitting.length > skip ? SEARCHED_MAX : SEARCHED_IN_VAIN_MAX);
  let cost = 0;
  for (let searched = 0; searched < searchedMax(); searched += SEARCHED_AT_ONCE) {
    const positions = select(source.sets, { ...batch, order: directions[order], after });
    for (const position of positions) {
      if (cost >= SEARCHED_CHARACTERS_MAX || fitting.length >= wanted) break;
      cost += costOf(position);
      if (fits(position)) fitting.push(position);
      after = position;
    }
    const isAtEnd = positions.length < SEARCHED_AT_ONCE && after === (positions.at(-1) ?? after);
    if (fitting.length >= wanted || isAtEnd)
      return { ...shown(source, fitting.slice(skip, wanted), take), total: null };
    if (cost >= SEARCHED_CHARACTERS_MAX) break;
  }
  const { items } = shown(source, fitting.slice(skip, wanted), take);
  const next = { after: String(after ?? ''), skip: Math.max(0, skip - fitting.length) };
  return { items, total: null, next };
}

function shown<T>(
  { items, keyOf }: PageSource<T>,
  positions: readonly number[],
  take: number,
): Pick<Found<T>, 'items' | 'next'> {
  const page = positions.slice(0, take).map((position) => items.get(position) as T);
  const last = page.at(-1);
  const hasMore = positions.length > take && last !== undefined;
  return { items: page, next: hasMore ? { after: keyOf(last), skip: 0 } : null };
}
