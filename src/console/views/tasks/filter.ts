/** Converts the route's task filter to a list query and to a bulk selection. */
import { endStatuses, taskStatuses } from '../../../domain/base/statuses.ts';
import { renameKeys, snakeCase } from '../../../lib/snake-case.ts';
import { mapTaskFilters, taskFilterNames, type TaskFilterRow } from '../../../domain/tasks/filters.ts';
import type { Conditions } from '../../../domain/tasks/where-text.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Task } from '../../api/shapes.ts';
import { capitalised } from '../../parts/wording.ts';
import { filteredFields, whereOf } from './field-filters.ts';

/** The filter from the URL. Without a status, it selects tasks that have not ended. */
export type Filter = Readonly<Record<string, string>>;
type Status = Task['status'];
export type Change = 'cancel' | 'retry' | 'delete';

const ended: readonly Status[] = endStatuses;
const changeable: Readonly<Record<Change, readonly string[]>> = {
  cancel: ['open', 'all', 'awaiting_approval', 'scheduled', 'pending', 'assigned', 'running', 'suspended'],
  retry: ['all', 'failed'],
  delete: ['all', ...ended],
};

export function statusOf(filter: Filter): string {
  return filter['status'] ?? 'open';
}

/** The archive is chosen like a status, since it holds only completed and cancelled runs. */
export function isArchive(filter: Filter): boolean {
  return statusOf(filter) === 'archived';
}

/** By default, open tasks are listed oldest first, ended tasks newest first, and a sorted list in ascending order. */
export function orderOf(filter: Filter): string {
  const status = statusOf(filter);
  if (isArchive(filter)) return filter['order'] ?? 'newest';
  const hasEnded = status === 'all' || ended.some((each) => each === status);
  return filter['order'] ?? (hasEnded && filter['sort'] === undefined ? 'newest' : 'oldest');
}

/** The filter without its status and order, as query parameters. */
export function choiceOf(filter: Filter): Readonly<Record<string, string | undefined>> {
  const where = whereOf(filter);
  const texts = mapTaskFilters((_, name) => filter[name]);
  return renameKeys({ ...texts, where: where && JSON.stringify(where) }, snakeCase);
}

export function queryOf(filter: Filter): Readonly<Record<string, string | null | undefined>> {
  const status = statusOf(filter);
  return {
    status: status === 'all' ? null : status,
    ...choiceOf(filter),
    sort: filter['sort'],
    order: orderOf(filter),
    ...(isArchive(filter) && { archived: 'true', status: null, sort: null }),
  };
}

export type FilterValue = string | number | true | Conditions;

/** The filter for a bulk request, in place of ids. */
export function selectionOf(filter: Filter): Readonly<Record<string, FilterValue>> {
  const { type, ...others } = mapTaskFilters(({ value }, name) => typed(value, filter[name]));
  const status = statusOf(filter);
  const all = {
    task_type: type,
    // A bulk change skips the tasks that it does not apply to anyway.
    status: status === 'open' || status === 'all' ? undefined : status,
    ...renameKeys(others, snakeCase),
    where: whereOf(filter),
  };
  const chosen = Object.entries<FilterValue | undefined>(all).filter(
    (each): each is [string, FilterValue] => (each[1] ?? '') !== '',
  );
  return chosen.length === 0 ? { all: true } : Object.fromEntries(chosen);
}

function typed(kind: TaskFilterRow['value'], text: string | undefined): string | number | true | undefined {
  if (kind === 'flag' && text === 'true') return true;
  return kind === 'version' && /^\d+$/.test(text ?? '') ? Number(text) : text;
}

export function canChange(change: Change, status: string): boolean {
  return changeable[change].includes(status);
}

/** Whether anything but the status narrows the list. */
export function isNarrow(filter: Filter): boolean {
  return filteredFields(filter).length > 0 || taskFilterNames.some((name) => (filter[name] ?? '') !== '');
}

/** A `Choice` of `parts/filters.tsx`. */
interface Chip {
  /** Empty selects tasks that have not ended. */
  readonly value: string;
  readonly name: string;
  /** Null if unknown. */
  readonly number: number | null;
}

/**
 * `byStatus` counts all tasks, and `total` those that match the whole filter. Transient statuses get a chip only while
 * selected, to avoid flicker. A fleet without suspended or archived tasks does not spend the width on their chip.
 */
export function chipsOf(
  filter: Filter,
  {
    byStatus,
    total,
    archivedRuns = 0,
  }: {
    readonly byStatus: Readonly<Record<string, number>>;
    readonly total: number | null;
    readonly archivedRuns?: number | undefined;
  },
): readonly Chip[] {
  const chosen = statusOf(filter);
  const sum = (statuses: readonly Status[]): number => sumOf(statuses, (status) => byStatus[status] ?? 0);
  const counts: readonly (readonly [string, string, number])[] = [
    ['open', 'Open', sum(taskStatuses.filter((status) => !ended.includes(status)))],
    ['all', archivedRuns === 0 ? 'All' : 'Not archived', sum(taskStatuses)],
    ['archived', 'Archived', archivedRuns],
    ...taskStatuses.map((status) => [status, capitalised(status.replace('_', ' ')), sum([status])] as const),
  ];
  const isPassing = (status: string): boolean =>
    status === 'assigned' ||
    status === 'cancelling' ||
    (status === 'suspended' && sum([status]) === 0) ||
    (status === 'archived' && archivedRuns === 0);
  return counts
    .filter(([status]) => !isPassing(status) || status === chosen)
    .map(([status, name, number]) => ({
      value: status === 'open' ? '' : status,
      name,
      number: !isNarrow(filter) && filter['sort'] === undefined ? number : status === chosen ? total : null,
    }));
}
