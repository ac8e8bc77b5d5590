/** Selects the tasks of `sendMany`. Each member may interrupt or throw like `findCold`. */
import type { Problem } from '../../../domain/base/errors.ts';
import { endStatuses } from '../../../domain/base/statuses.ts';
import { idOf } from '../../../domain/fleet/task-table.ts';
import type { BulkSend } from '../../../domain/messages/bulk-sends-model.ts';
import type { BulkRecipient } from '../../../domain/messages/decide-bulk-send.ts';
import { unindexedFor } from '../../../domain/tasks/filters.ts';
import { select } from '../../../lib/bitmap.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Catalog, CatalogFilter } from './catalog.ts';
import { refusalOfUnindexed } from './selection.ts';
import { scanUnindexed, unindexedIn, type ListSource } from './task-counts.ts';

type Range = Pick<BulkSend, 'next' | 'end'>;

const aboutToRun: readonly string[] = ['pending', 'assigned', 'running'];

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
  /** Whether the oldest of those tasks was submitted after this time, and is in its first attempt or waits for it. */
  readonly areUnindexedNew: (range: Range, since: number) => boolean;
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
    count: (range) => countIn(source, filter, range, ['open', 'failed']),
    openUnindexed: (range) => rest && refusalOfUnindexed(countIn(source, rest, range, ['open'])),
    areUnindexedNew: (range, since) => {
      const oldest = rest && inMemory(source.catalog, rest, range).find(({ place }) => place === 'open');
      const task = oldest ? source.catalog.taskAt(oldest.ordinal) : undefined;
      return (
        task !== undefined &&
        task.submittedAt > since &&
        task.attempt <= 1 &&
        aboutToRun.includes(task.status)
      );
    },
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

/** `groups`: which of those in memory count. All cold matches count. */
function countIn(
  { catalog, findCold }: ListSource,
  filter: CatalogFilter,
  { next, end }: Range,
  groups: readonly ('open' | 'failed')[],
): number {
  const { status } = filter;
  const own = status === undefined ? undefined : (endStatuses.find((each) => each === status) ?? 'open');
  const sets = groups
    .filter((group) => group === (own ?? group))
    .map((group) => catalog.matching({ ...filter, status: status ?? group }));
  const cold = findCold({ filter })?.ordinals ?? [];
  return sumOf([sets, cold].flat(), (set) => Math.max(0, set.countBelow(end) - set.countBelow(next)));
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
