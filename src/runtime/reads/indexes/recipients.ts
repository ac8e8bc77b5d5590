/** Selects the tasks of `sendMany`. Each member may interrupt or throw like `findCold`. */
import type { Problem } from '../../../domain/base/errors.ts';
import { idOf } from '../../../domain/fleet/task-table.ts';
import type { BulkSend } from '../../../domain/messages/bulk-sends-model.ts';
import type { BulkRecipient } from '../../../domain/messages/decide-bulk-send.ts';
import { unindexedFor } from '../../../domain/tasks/filters.ts';
import { select } from '../../../lib/bitmap.ts';
import type { Catalog, CatalogFilter } from './catalog.ts';
import { refusalOfUnindexed } from './selection.ts';
import { scanUnindexed, unindexedIn, type ListSource } from './task-counts.ts';

type Range = Pick<BulkSend, 'next' | 'end'>;

export interface FoundRecipient extends BulkRecipient {
  readonly place: 'open' | 'failed' | 'cold';
}

export interface Recipients {
  /** Has the cold tasks searched, so that the other members answer at once. */
  readonly prepare: () => void;
  /** The first open and failed matches in the range, in order. */
  readonly first: (range: Range, count: number) => FoundRecipient[];
  readonly count: (range: Range) => number;
  /** Refuses while `where` cannot judge an open task in the range. Returns null otherwise. */
  readonly openUnindexed: (range: Range) => Problem | null;
  readonly unindexed: () => { readonly unindexed?: number };
}

export function recipientsOf(source: ListSource, filter: CatalogFilter): Recipients {
  const rest = unindexedFor(filter);
  return {
    prepare: () => {
      scanUnindexed(source, filter);
      source.findCold({ filter });
    },
    first: (range, count) => firstIn(source, filter, range, count),
    count: (range) => countIn(source, filter, range, () => true),
    openUnindexed: (range) =>
      rest && refusalOfUnindexed(countIn(source, rest, range, ({ place }) => place === 'open')),
    unindexed: () => unindexedIn(source, filter),
  };
}

function firstIn(
  { catalog, findCold }: ListSource,
  filter: CatalogFilter,
  range: Range,
  take: number,
): FoundRecipient[] {
  const [cold, { next, end }] = [findCold({ filter }), range];
  const found = inMemory(catalog, filter, range).take(take).toArray();
  if (cold === null) return found;
  const after = next === 0 ? undefined : next - 1;
  for (const ordinal of select([cold.ordinals], { skip: 0, take, order: 'ascending', after }))
    if (ordinal < end) found.push({ id: cold.idOf(ordinal), ordinal, place: 'cold' });
  return found.sort((a, b) => a.ordinal - b.ordinal).slice(0, take);
}

/** `counts` tests those in memory. All cold matches count. */
function countIn(
  { catalog, findCold }: ListSource,
  filter: CatalogFilter,
  range: Range,
  counts: (recipient: FoundRecipient) => boolean,
): number {
  const cold = findCold({ filter })?.ordinals;
  const start =
    cold === undefined ? 0 : Math.max(0, cold.countBelow(range.end) - cold.countBelow(range.next));
  return inMemory(catalog, filter, range).reduce((count, each) => count + Number(counts(each)), start);
}

function* inMemory(catalog: Catalog, filter: CatalogFilter, { next, end }: Range): Generator<FoundRecipient> {
  if (next >= end) return;
  for (const ordinal of catalog.ordinals(filter, next === 0 ? undefined : next - 1)) {
    if (ordinal >= end) return;
    const stored = catalog.storedAt(ordinal);
    if (stored.endedAt === null) yield { id: idOf(stored), ordinal, place: 'open' };
    else if (stored.status === 'failed') yield { id: idOf(stored), ordinal, place: 'failed' };
  }
}
