/** Finds tasks by time with a binary search over their positions, so that the cost hardly grows with their number. */
import type { Task } from '../../../domain/base/state.ts';
import type { Catalog, CatalogFilter } from './catalog.ts';

/** The last `take` matches that were submitted by ledger time `at`, oldest first. Every field of the filter must have an index. */
export function lastSubmittedBy(
  catalog: Catalog,
  filter: CatalogFilter,
  { at, take }: { readonly at: number; readonly take: number },
): readonly Task[] {
  const end = boundary(catalog, filter, ({ submittedAt }) => submittedAt <= at);
  const skip = Math.max(0, end - take);
  return end === 0 ? [] : catalog.tasks(filter, { skip, take: end - skip, order: 'oldest' }).items;
}

/** A task that had completed by ledger time `at`. It is the last such task if tasks complete in the order of their submission. */
export function completedBy(catalog: Catalog, at: number): Task | undefined {
  const filter = { status: 'completed' } as const;
  const end = boundary(catalog, filter, ({ endedAt }) => endedAt !== null && endedAt <= at);
  return end === 0 ? undefined : matchAt(catalog, filter, end - 1);
}

/** The position after a match that is early, and before one that is not. */
function boundary(catalog: Catalog, filter: CatalogFilter, isEarly: (task: Task) => boolean): number {
  let [low, high] = [0, catalog.count(filter)];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isEarly(matchAt(catalog, filter, middle))) low = middle + 1;
    else high = middle;
  }
  return low;
}

function matchAt(catalog: Catalog, filter: CatalogFilter, skip: number): Task {
  return catalog.tasks(filter, { skip, take: 1, order: 'oldest' }).items[0] as Task;
}
