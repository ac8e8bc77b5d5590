/** Exact counts of the tasks that match a filter, however many there are. */
import { invalidField } from '../../../domain/base/errors.ts';
import type { Task } from '../../../domain/base/state.ts';
import { indexOf, type StoredIndexValue } from '../../../domain/base/task-index.ts';
import { unindexedFor } from '../../../domain/tasks/filters.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';
import { COUNT_GROUPS_MAX, type TasksPage } from '../../../wire/views/list-pages.ts';
import type { FindCold } from '../cold/cold-matches.ts';
import type { Catalog, CatalogFilter } from './catalog.ts';

/** Throws `INVALID` for what a count cannot do. */
export function checkCount(query: TasksQuery): void {
  if (query.count !== true && query.by !== undefined) throw invalidField('by', 'needs count');
  if (query.count !== true) return;
  const other = (['search', 'error', 'sort', 'archived'] as const).find(
    (name) => (query[name] ?? false) !== false,
  );
  if (other !== undefined) throw invalidField(other, 'cannot be combined with a count');
}

/** The tasks in memory, and the cold ones. */
export interface ListSource {
  readonly catalog: Catalog;
  readonly findCold: FindCold;
}

/** `archived`: the matches that a list would add to those. */
export function countTasks(
  { catalog, findCold }: ListSource,
  filter: CatalogFilter,
  by?: string,
  archived: readonly Task[] = [],
): Pick<TasksPage, 'total' | 'groups'> {
  const cold = findCold({ filter, by });
  const counts = new Map<StoredIndexValue, number>(cold?.byValue);
  const inMemory = catalog.matching(filter);
  const total = (cold?.ordinals.count ?? 0) + inMemory.count + archived.length;
  if (by === undefined) return { total };
  catalog.fields.countBy(filter.type ?? '', by, inMemory, counts);
  for (const task of archived) {
    const value = indexOf(task)?.values[by] ?? null;
    counts.set(value, (counts.get(value) ?? 0) + 1);
  }
  const groups = Array.from(counts, ([value, count]) => ({ value, count })).sort((a, b) => b.count - a.count);
  return { total, groups: groups.slice(0, COUNT_GROUPS_MAX) };
}

/** For a filter with `where`: how many tasks match the rest of it, and lack the fields. A text search has no bound here, so it is left out. */
export function unindexedIn(source: ListSource, filter: CatalogFilter): { readonly unindexed?: number } {
  const rest = unjudgedBy(filter);
  return rest === null ? {} : { unindexed: countTasks(source, rest).total ?? 0 };
}

/** Has the cold tasks searched for `unindexedIn`. */
export function scanUnindexed({ findCold }: ListSource, filter: CatalogFilter): void {
  const rest = unjudgedBy(filter);
  if (rest !== null) findCold({ filter: rest });
}

function unjudgedBy(filter: CatalogFilter): CatalogFilter | null {
  const rest = unindexedFor(filter);
  return rest && { ...rest, search: undefined, error: undefined };
}
