/** Selects the tasks of `sendMany`. */
import type { Problem } from '../../../domain/base/errors.ts';
import { idOf } from '../../../domain/fleet/task-table.ts';
import type { BulkSend } from '../../../domain/messages/bulk-sends-model.ts';
import type { BulkRecipient } from '../../../domain/messages/decide-bulk-send.ts';
import { unindexedFor } from '../../../domain/tasks/filters.ts';
import type { Catalog, CatalogFilter } from './catalog.ts';
import { refusalOfUnindexed } from './selection.ts';
import { unindexedIn } from './task-counts.ts';

type Range = Pick<BulkSend, 'next' | 'end'>;

export interface Recipients {
  /** The open and failed matches in the range, in order. The state must not change during iteration. */
  readonly within: (range: Range) => IteratorObject<BulkRecipient>;
  /** Refuses while `where` cannot judge an open task in the range. Returns null otherwise. */
  readonly openUnindexed: (range: Range) => Problem | null;
  readonly unindexed: () => { readonly unindexed?: number };
}

export function recipientsOf(catalog: Catalog, filter: CatalogFilter): Recipients {
  const rest = unindexedFor(filter);
  return {
    within: (range) => matchesIn(catalog, filter, range),
    openUnindexed: (range) =>
      rest &&
      refusalOfUnindexed(
        matchesIn(catalog, rest, range).reduce((count, { isOpen }) => count + Number(isOpen), 0),
      ),
    unindexed: () => unindexedIn(catalog, filter),
  };
}

function* matchesIn(
  catalog: Catalog,
  filter: CatalogFilter,
  { next, end }: Range,
): Generator<BulkRecipient & { readonly isOpen: boolean }> {
  if (next >= end) return;
  for (const ordinal of catalog.ordinals(filter, next === 0 ? undefined : next - 1)) {
    if (ordinal >= end) return;
    const stored = catalog.storedAt(ordinal);
    const isOpen = stored.endedAt === null;
    if (isOpen || stored.status === 'failed') yield { id: idOf(stored), ordinal, isOpen };
  }
}
