/**
 * Page cursors. A cursor encodes the order, the key of the last item returned, and how many items remain to be skipped. It names
 * an item rather than an offset, so new items and status changes do not shift it.
 */
import { invalidField } from '../../../domain/base/errors.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';
import { PAGE_ITEMS, PAGE_ITEMS_MAX } from '../../../wire/views/views.ts';
import type { Found, Slice } from './page.ts';

/** Returns the leading items that fit into one reply. */
export type Cut = <T>(items: readonly T[]) => readonly T[];

export interface Cursor {
  readonly order: 'oldest' | 'newest';
  /** Key of the last item returned. The item may no longer exist. */
  readonly after: string;
  readonly skip: number;
}

const pattern = /^(?<order>[on])(?:(?<skip>[1-9][0-9]{0,8})~)?(?<after>[A-Za-z0-9_-]+)$/;

export function cursorText({ order, after, skip }: Cursor): string {
  return `${order === 'oldest' ? 'o' : 'n'}${skip === 0 ? '' : `${skip}~`}${after}`;
}

/** Throws `INVALID` for a malformed cursor, or one whose order differs from the query's `order`. */
export function readCursor(text: string, order: Cursor['order'] | undefined): Cursor {
  const { order: letter, skip, after } = pattern.exec(text)?.groups ?? {};
  if (after === undefined) throw invalidField('cursor', 'is not a cursor of this list');
  const own = letter === 'o' ? 'oldest' : 'newest';
  if (order !== undefined && order !== own) throw invalidField('cursor', `is one of a list in order ${own}`);
  return { order: own, after, skip: Number(skip ?? 0) };
}

type PageQuery = Readonly<Pick<TasksQuery, 'skip' | 'limit' | 'cursor' | 'order'>>;

/** `positionOf` resolves the cursor's key to a position, or to null if the key is invalid. */
export function sliceOf<P>(
  { skip = 0, limit = PAGE_ITEMS, cursor, order }: PageQuery,
  positionOf: (key: string) => P | null,
): Omit<Slice, 'after'> & { readonly after?: P } {
  const take = Math.min(limit, PAGE_ITEMS_MAX);
  if (cursor === undefined) return { skip, take, order: order ?? 'oldest' };
  const read = readCursor(cursor, order);
  const after = positionOf(read.after);
  if (after === null) throw invalidField('cursor', 'is not a cursor of this list');
  // Applying `skip` again after the cursor would silently omit items.
  if (skip > 0) throw invalidField('skip', 'must be left out with a cursor, which knows what was skipped');
  return { skip: read.skip, take, order: read.order, after };
}

/** Number of views built before the first size check. It then doubles. */
const VIEWED_FIRST = 8;

interface Showing<T, V> {
  readonly order: Slice['order'];
  readonly cut: Cut;
  readonly view: (item: T) => V;
  readonly keyOf: (item: T) => string;
}

/** The views that fit, and the cursor that follows the last of them. */
export function shownPage<T, V>(
  found: Pick<Found<T>, 'items' | 'next'>,
  { order, cut, view, keyOf }: Showing<T, V>,
): { readonly items: readonly V[]; readonly next: string | null } {
  // Build views incrementally: only a few tasks with large payloads fit, and decoding the rest could take seconds.
  const views: V[] = [];
  let items: readonly V[] = views;
  for (let to = VIEWED_FIRST; views.length < found.items.length && items.length === views.length; to *= 2) {
    for (const item of found.items.slice(views.length, to)) views.push(view(item));
    items = cut(views);
  }
  const last = found.items[items.length - 1];
  const isCut = items.length < found.items.length && last !== undefined;
  const next = isCut ? { after: keyOf(last), skip: 0 } : found.next;
  return { items, next: next === null ? null : cursorText({ order, ...next }) };
}

export function itself<T>(item: T): T {
  return item;
}
