/** A list by name also has the archived runs that had the name last, one for each type, because the directory finds them without a scan. */
import { isEnded, type Task } from '../../../domain/base/state.ts';
import { listMatcherOf, taskFilterNames } from '../../../domain/tasks/filters.ts';
import type { KeptTasks } from '../../values/kept-tasks.ts';
import { keyOfTask, type CatalogFilter } from '../indexes/catalog.ts';
import { follows, type Found, type Slice } from '../paging/page.ts';
import { mayMatchArchived } from '../../../domain/archive/searches.ts';

type Listed = Pick<Task, 'ordinal'>;

/** Empty for a filter without a name. Run it through `cold.complete`. */
export function archivedByName(kept: KeptTasks, filter: CatalogFilter): Task[] {
  const { name, status } = filter;
  if (name === undefined || !mayMatchArchived(filter)) return [];
  const types = filter.type === undefined ? [...kept.archivedTypes] : [filter.type];
  const matches = listMatcherOf(filter, taskFilterNames);
  return kept
    .together(types, (type) => kept.archived({ type, name }) ?? [])
    .flat()
    .filter((task) => isEnded(task) && (status ?? task.status) === task.status && matches?.(task) !== false);
}

/** The page that `inMemory` would give if it also had these tasks. */
export function mergedPage(
  inMemory: (slice: Slice) => Found<Listed>,
  archived: readonly Listed[],
  slice: Slice,
): Found<Listed> {
  if (archived.length === 0) return inMemory(slice);
  const { skip, take, order, after } = slice;
  const found = inMemory({ ...slice, skip: 0, take: skip + take });
  // What lies behind the part of the memory that was searched belongs to a later page.
  const isReached = ({ ordinal }: Listed): boolean =>
    follows(ordinal, after, order) &&
    (found.next === null || !follows(ordinal, Number(found.next.after), order));
  const all = [...found.items, ...archived.filter(isReached)].sort((a, b) =>
    follows(a.ordinal, b.ordinal, order) ? 1 : -1,
  );
  const items = all.slice(skip, skip + take);
  const end = all.length > skip + take ? keyOfTask(items.at(-1) as Listed) : found.next?.after;
  return {
    items,
    total: found.total === null ? null : found.total + archived.length,
    next: end === undefined ? null : { after: end, skip: Math.max(0, skip - all.length) },
  };
}
