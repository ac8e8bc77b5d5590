/** Views and pages of tasks, with what a process knows beyond the ledger, and with what has moved to the value stream. */
import { errorOf } from '../../../domain/base/errors.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { needsRead } from '../../../domain/base/stored-value.ts';
import { basesOf } from '../../../domain/cold/bases.ts';
import { given } from '../../../domain/base/fields.ts';
import { resolveFilter } from '../indexes/resolve-filter.ts';
import { checkCount, countTasks, unindexedIn, type ListSource } from '../indexes/task-counts.ts';
import { segmentBytes, segmentsOf } from '../../../domain/values/segments.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';
import type { TaskView } from '../../../wire/views/views.ts';
import type { TasksPage } from '../../../wire/views/list-pages.ts';
import { progressOf, runningStepsOf, unfinishedSteps } from '../../heartbeats/progress.ts';
import { READ_BYTES_MAX, type ColdReader } from '../../values/cold-reader.ts';
import { keyOfTask, ordinalIn, type CatalogFilter, type ListParts } from '../indexes/catalog.ts';
import { shownPage, sliceOf, type Cut } from '../paging/cursor.ts';
import type { Found, Slice } from '../paging/page.ts';
import type { QueriesSource } from '../queries-source.ts';
import { keyOfRun, runKeyIn } from '../paging/sorted-page.ts';
import { taskPreview, taskView, withRaisedTokens } from './views.ts';
import { recordedStepsOf } from '../../../domain/workflows/current-steps.ts';
import { failingWorkOf } from '../../../domain/workflows/failing-steps.ts';
import type { FoundRuns, ListedRun } from '../archive/archive-page.ts';
import { archivedByName, mergedPage } from '../archive/named-runs.ts';
import { mayTryEarly } from '../../../domain/tasks/early-tries.ts';
import { WAITS_SHOWN } from '../../../domain/workflows/waits.ts';
import { ColdList, sortedSearchOf } from '../cold/cold-list.ts';
import type { ColdSearch } from '../cold/cold-matches.ts';
import { countColdCandidates } from '../cold/column-filter.ts';

interface PageParts {
  readonly source: QueriesSource;
  readonly cold: ColdReader;
}

export interface ArchivePageOptions extends Pick<Slice, 'order'> {
  readonly preview: number | undefined;
  readonly cut: Cut;
}

export function shownTask(stored: Task, source: QueriesSource, cold: ColdReader, preview?: number): TaskView {
  const { task, problem } = cold.shown(stored);
  const progress = progressOf(task, source.roster, source.now());
  const now = source.ledgerNow();
  const view = withRaisedTokens(
    preview === undefined ? taskView(task, progress, now) : taskPreview(task, progress, preview, now),
    source.state(),
  );
  if (task.cold !== undefined || needsRead(task.spec.payload))
    Object.assign(view, { incomplete: problem?.message ?? 'the value stream was not read' });
  const runningSteps = runningStepsOf(task, source.roster);
  const steps =
    runningSteps === null ? recordedStepsOf(task).slice(0, WAITS_SHOWN) : unfinishedSteps(task, runningSteps);
  if (steps.length > 0) Object.assign(view, { atSteps: steps });
  const [failing] = failingWorkOf(task);
  if (failing !== undefined) Object.assign(view, { failingSince: failing.since });
  if (mayTryEarly(task)) Object.assign(view, { canRetryNow: true });
  return runningSteps === null ? view : { ...view, runningSteps };
}

export function tasksPage(
  lists: ListSource,
  { source, cold }: PageParts,
  query: TasksQuery,
  cut: Cut,
): TasksPage {
  // A payload whose loss was accepted matches nothing. Any other that cannot be read fails the search.
  const searched = (stored: Task): Task => {
    const { task, problem } = cold.shown(stored);
    if (problem !== undefined && coreBytesOf(stored) > 0) throw errorOf(problem);
    return task;
  };
  const [{ catalog, findCold }, { preview, sort }] = [lists, query];
  checkCount(query);
  const filter = resolveFilter(catalog, query, source.ledgerNow());
  const counts = { ...unindexedIn(lists, filter), ...countsOf(catalog.state), ...unlistedIn(source, filter) };
  const archived = sort === undefined ? archivedByName(cold.kept, filter) : [];
  if (query.count === true)
    return { tasks: [], next: null, ...countTasks(lists, filter, query.by, archived), ...counts };
  const partsFor = (search: ColdSearch): ListParts => {
    const matches = findCold(search);
    return { withPayload: searched, cold: matches && new ColdList(matches, filter, cold.kept, searched) };
  };
  const page = <T extends { readonly ordinal: number }>(
    found: Found<T>,
    { order }: Pick<Slice, 'order'>,
    keyOf: (item: T) => string,
    parts: ListParts,
  ): TasksPage => {
    const rows = parts.cold?.tasksAmong(found.items);
    const taskAt = (ordinal: number): Task =>
      rows?.get(ordinal) ?? archived.find((each) => each.ordinal === ordinal) ?? catalog.taskAt(ordinal);
    const view = ({ ordinal }: T): TaskView => shownTask(taskAt(ordinal), source, cold, preview);
    const near = catalog.state.packs.size === 0 ? found : withinReach(found, taskAt, keyOf);
    const { items, next } = shownPage(near, { order, cut, view, keyOf });
    return { tasks: items, total: found.total, next, ...counts };
  };
  if (sort === undefined) {
    const slice = sliceOf(query, ordinalIn);
    const parts = partsFor({ filter });
    const found = mergedPage((part) => catalog.page(filter, part, parts), archived, slice);
    return page(found, slice, keyOfTask, parts);
  }
  const slice = sliceOf(query, runKeyIn);
  const parts = partsFor(sortedSearchOf(filter, sort, slice));
  return page(catalog.sorted(filter, sort, slice, parts), slice, keyOfRun, parts);
}

export function archivePage(
  { source, cold }: PageParts,
  found: FoundRuns,
  { order, preview, cut }: ArchivePageOptions,
): TasksPage {
  const view = ({ task }: ListedRun): TaskView => shownTask(task, source, cold, preview);
  const { items, next } = shownPage(found, { order, cut, view, keyOf: ({ key }) => key });
  return {
    tasks: items,
    total: null,
    next,
    ...given({ unindexed: found.unindexed }),
    ...countsOf(source.state()),
  };
}

function countsOf({
  counts,
  archivedRuns,
}: FleetState): Pick<TasksPage, 'byStatus' | 'byType' | 'archivedRuns'> {
  return {
    byStatus: { ...counts.tasks },
    byType: Object.fromEntries(counts.tasksByType),
    ...(archivedRuns > 0 && { archivedRuns }),
  };
}

/** The lists of a very large past state have only the tasks that were in memory. */
function unlistedIn(
  { isPast, pastColumns, state }: QueriesSource,
  filter: CatalogFilter,
): Pick<TasksPage, 'unlisted'> {
  const unlisted = isPast === true && pastColumns === undefined ? countColdCandidates(state(), filter) : 0;
  return unlisted > 0 ? { unlisted } : {};
}

/** Shortens a page whose cold tasks would need too much of the value stream. */
function withinReach<T extends { readonly ordinal: number }>(
  found: Found<T>,
  taskAt: (ordinal: number) => Task,
  keyOf: (item: T) => string,
): Found<T> {
  let bytes = 0;
  const end = found.items.findIndex(({ ordinal }) => {
    const isFull = bytes > READ_BYTES_MAX;
    bytes += coreBytesOf(taskAt(ordinal));
    return isFull;
  });
  const last = found.items[end - 1];
  if (last === undefined) return found;
  return { ...found, items: found.items.slice(0, end), next: { after: keyOf(last), skip: 0 } };
}

function coreBytesOf(task: Task): number {
  return sumOf([...segmentsOf(task, 'core'), ...basesOf(task)], segmentBytes);
}
