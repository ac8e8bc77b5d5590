/** A list's search also matches names, and that of a bulk change does not. So the tasks that a search selects are named by their ids. */
import { read } from '../../api/request.ts';
import type { Page, Task } from '../../api/shapes.ts';
import type { Found, Selection } from './bulk.ts';
import type { Change } from './filter.ts';

/** The server's limit on ids per request. */
export const IDS_MAX = 1_000;
const PAGE_MAX = 500;

/** One selection by ids for each request, at least one unless nothing matches. */
export async function listedBy(
  how: Change,
  selection: Selection,
): Promise<{ parts: Selection[]; tasks: Task[] }> {
  const { where, skip_unindexed: _, ...plain } = selection;
  const { task_type: type, now, ...filter } = plain as Readonly<Record<string, string | number | true>>;
  const takesFailed = how === 'retry' && (now ?? filter['diverged']) === undefined;
  const status = filter['status'] ?? (takesFailed ? 'failed' : how === 'delete' ? null : 'open');
  const tasks: Task[] = [];
  let cursor: string | null = null;
  do {
    const query = {
      ...filter,
      where: JSON.stringify(where),
      type,
      status,
      preview: 0,
      limit: PAGE_MAX,
      cursor,
    };
    const page: Page<Task> = await read<Page<Task>>('tasks', query);
    tasks.push(...page.items);
    cursor = page.next_cursor;
  } while (cursor !== null);
  const parts = Array.from({ length: Math.ceil(tasks.length / IDS_MAX) }, (_, index) => ({
    ids: tasks.slice(index * IDS_MAX, (index + 1) * IDS_MAX).map(({ task_id: id }) => id),
    ...(now === true && { now }),
  }));
  return { parts, tasks };
}

const counts = [
  'skipped',
  'skipped_actors',
  'skipped_instances',
  'skipped_hooks',
  'skipped_after_hook',
  'expired_votes',
  'actors',
  'with_unread',
  'last_tries',
] as const;

/** Adds up two dry runs, of which `first` was earlier. The counts by type are left out. */
export function together(first: Found, second: Found): Found {
  const sums = counts.map((name) => [name, (first[name] ?? 0) + (second[name] ?? 0)] as const);
  return {
    ...Object.fromEntries(sums.filter(([, sum]) => sum > 0)),
    count: first.count + second.count,
    before: first.before,
    warnings: [...(first.warnings ?? []), ...(second.warnings ?? [])],
  };
}
