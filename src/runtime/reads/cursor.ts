/**
 * Where a page of a list begins, as text that callers hand back: the order, the last thing that was shown, and how
 * many are still to be skipped. It names a thing, not a count, so new things and changes of status do not shift it.
 */
import { invalidField } from '../../domain/model/errors.ts';
import type { TasksQuery } from '../../wire/messages.ts';
import { PAGE_ITEMS, PAGE_ITEMS_MAX } from '../../wire/views.ts';
import type { Found, Slice } from './page.ts';

/** How much of a page can be carried: the first of the items. */
export type Cut = <T>(items: readonly T[]) => readonly T[];

export interface Cursor {
  readonly order: 'oldest' | 'newest';
  /** The thing itself need not be there any more. */
  readonly after: string;
  readonly skip: number;
}

const pattern = /^(?<order>[on])(?:(?<skip>[1-9][0-9]{0,8})~)?(?<after>[A-Za-z0-9_-]{1,63})$/;

export function cursorText({ order, after, skip }: Cursor): string {
  return `${order === 'oldest' ? 'o' : 'n'}${skip === 0 ? '' : `${skip}~`}${after}`;
}

/** `order`: that of the query. Throws `INVALID` for what is no cursor, or one of the other order. */
export function readCursor(text: string, order: Cursor['order'] | undefined): Cursor {
  const { order: letter, skip, after } = pattern.exec(text)?.groups ?? {};
  if (after === undefined) throw invalidField('cursor', 'is not a cursor of this list');
  const own = letter === 'o' ? 'oldest' : 'newest';
  if (order !== undefined && order !== own) throw invalidField('cursor', `is one of a list in order ${own}`);
  return { order: own, after, skip: Number(skip ?? 0) };
}

type PageQuery = Readonly<Pick<TasksQuery, 'skip' | 'limit' | 'cursor' | 'order'>>;

/** `positionOf`: of the thing that the cursor names; null: it names none. */
export function sliceOf<P>(
  { skip = 0, limit = PAGE_ITEMS, cursor, order }: PageQuery,
  positionOf: (key: string) => P | null,
): Omit<Slice, 'after'> & { readonly after?: P } {
  const take = Math.min(limit, PAGE_ITEMS_MAX);
  if (cursor === undefined) return { skip, take, order: order ?? 'oldest' };
  const read = readCursor(cursor, order);
  const after = positionOf(read.after);
  if (after === null) throw invalidField('cursor', 'is not a cursor of this list');
  // Counted anew from the cursor on, it would leave out things without a word.
  if (skip > 0) throw invalidField('skip', 'must be left out with a cursor, which knows what was skipped');
  return { skip: read.skip, take, order: read.order, after };
}

/** Views that are made before it is seen whether they fit; then twice as many. */
const VIEWED_FIRST = 8;

interface Showing<T, V> {
  readonly order: Slice['order'];
  readonly cut: Cut;
  readonly view: (item: T) => V;
  readonly keyOf: (item: T) => string;
}

/** The views that fit, and the cursor behind the last of them. */
export function shownPage<T, V>(
  found: Pick<Found<T>, 'items' | 'next'>,
  { order, cut, view, keyOf }: Showing<T, V>,
): { readonly items: readonly V[]; readonly next: string | null } {
  // Bit by bit: of tasks with large payloads a few fit, and to read all the others could take seconds.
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
