/**
 * A page of the list of archived runs. The order is that of the blocks and, within a block, that of the ids. A cursor names a block and
 * an id, and so stays valid when its block is rewritten or dropped. The work for a page is bounded, so a page may be short or empty.
 */
import type { RunRow } from '../../../domain/archive/rows.ts';
import { invalidField, type Problem } from '../../../domain/base/errors.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { taskOfRow } from '../../../domain/fleet/archived-runs.ts';
import { listMatcherOf, taskFilterNames, unindexedFor } from '../../../domain/tasks/filters.ts';
import type { Coroutine } from '../../../coroutine.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';
import { archiveUnavailable, type ArchiveReader, type LiveRow } from '../../archive/reader.ts';
import type { CatalogFilter } from '../indexes/catalog.ts';
import { sliceOf } from '../paging/cursor.ts';
import { follows, type Found, type Slice } from '../paging/page.ts';
import { mayHoldMatch } from './block-filter.ts';
import { indexOf, isIndexed } from '../../../domain/base/task-index.ts';
import { checkCount } from '../indexes/task-counts.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

/** What one page may do: test descriptors against the filter, read blocks, and decode their rows. */
const WORK_MAX = { descriptors: 10_000, blocks: 32, rows: 2_000 };

/** Without an id, it lies behind the whole block. */
interface Position {
  readonly block: number;
  readonly id: string | undefined;
}

interface ArchiveSearch extends Omit<Slice, 'after'> {
  readonly filter: CatalogFilter;
  readonly after?: Position;
}

export interface ListedRun {
  /** Its position, as a cursor has it. */
  readonly key: string;
  readonly task: Task;
}

/** `unindexed`: with `where`, the runs that the page has passed because they lack a field. */
export type FoundRuns = Found<ListedRun> & { readonly unindexed?: number };

/** Throws `INVALID`. */
export function archiveSearchOf(query: TasksQuery, filter: CatalogFilter): ArchiveSearch {
  checkCount(query);
  if (query.sort !== undefined)
    throw invalidField('sort', 'cannot be combined with archived, which lists in the order of archiving');
  return { ...sliceOf(query, positionIn), filter };
}

/** Returns a retryable problem if the page would have to begin with a block that cannot be read. */
export function* searchArchive(
  state: FleetState,
  reader: Pick<ArchiveReader, 'rowsOf' | 'mayHave'>,
  search: ArchiveSearch,
): Coroutine<FoundRuns | Problem> {
  const { filter, take } = search;
  const items: ListedRun[] = [];
  const left = { ...WORK_MAX };
  let { skip } = search;
  let passed = '';
  let unindexed = 0;
  const page = (next: FoundRuns['next']): FoundRuns => ({
    items,
    total: null,
    next,
    ...(filter.where && { unindexed }),
  });
  const upTo = (after: string): FoundRuns => page({ after, skip });
  for (const id of blocksAhead(state, search)) {
    if (left.descriptors <= 0 || left.blocks <= 0 || left.rows <= 0) return upTo(passed);
    left.descriptors -= 1;
    const block = state.blocks.get(id);
    if (block !== undefined && mayHoldMatch(block, filter, reader)) {
      if (items.length === take) return upTo(passed);
      const read = yield* reader.rowsOf(id);
      if (read.kind === 'unavailable') return items.length > 0 ? upTo(passed) : archiveUnavailable(read);
      left.blocks -= 1;
      left.rows -= block.rows;
      for (const task of matchesIn(id, read.rows, search)) {
        if (items.length === take) return upTo(passed);
        passed = `b${id}_${task.spec.id}`;
        if (filter.where !== undefined && !isIndexed(indexOf(task), filter.where)) unindexed += 1;
        else if (skip > 0) skip -= 1;
        else items.push({ key: passed, task });
      }
    }
    passed = `b${id}`;
  }
  return page(null);
}

/** The ids of the blocks of runs that the cursor has not passed. */
function blocksAhead(state: FleetState, { order, after }: ArchiveSearch): number[] {
  const ids: number[] = [];
  for (const { id } of blocksOfKind(state, 'run')) {
    const isAhead = id === after?.block ? after.id !== undefined : follows(id, after?.block, order);
    if (isAhead) ids.push(id);
  }
  return order === 'oldest' ? ids : ids.reverse();
}

/** With `where`, it includes the unindexed runs that match the rest. */
function* matchesIn(block: number, live: readonly LiveRow[], search: ArchiveSearch): Iterable<Task> {
  const { filter, order, after } = search;
  const matches = listMatcherOf(filter, taskFilterNames);
  const rest = unindexedFor(filter);
  const isUnindexed = rest && listMatcherOf(rest, taskFilterNames);
  const rows = live
    .map(({ row }) => row as RunRow)
    .filter(({ id }) => block !== after?.block || follows(id, after.id, order))
    .sort((a, b) => (follows(a.id, b.id, order) ? 1 : -1));
  for (const row of rows) {
    const task = taskOfRow(row);
    if ((filter.status ?? task.status) !== task.status) continue;
    if (matches?.(task) !== false || isUnindexed?.(task) === true) yield task;
  }
}

function positionIn(key: string): Position | null {
  const [, block, id] = /^b([0-9]{1,15})(?:_([0-9A-Z]{26}))?$/.exec(key) ?? [];
  return block === undefined ? null : { block: Number(block), id };
}
