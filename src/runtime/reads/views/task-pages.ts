/** Views and pages of tasks, with what a process knows beyond the ledger, and with what has moved to the value stream. */
import { errorOf } from '../../../domain/base/errors.ts';
import type { Task } from '../../../domain/base/state.ts';
import { needsRead } from '../../../domain/base/stored-value.ts';
import { basesOf } from '../../../domain/cold/bases.ts';
import { withTimes } from '../../../domain/tasks/filters.ts';
import { segmentBytes, segmentsOf } from '../../../domain/values/segments.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';
import type { TaskView } from '../../../wire/views/views.ts';
import type { TasksPage } from '../../../wire/views/list-pages.ts';
import { progressOf, runningStepsOf, unfinishedSteps } from '../../heartbeats/progress.ts';
import { READ_BYTES_MAX, type ColdReader } from '../../values/cold-reader.ts';
import { keyOfTask, ordinalIn, type Catalog } from '../indexes/catalog.ts';
import { shownPage, sliceOf, type Cut } from '../paging/cursor.ts';
import type { Found, Slice } from '../paging/page.ts';
import type { QueriesSource } from '../queries-source.ts';
import { keyOfRun, runKeyIn } from '../paging/sorted-page.ts';
import { taskPreview, taskView } from './views.ts';
import { recordedStepsOf } from '../../../domain/workflows/current-steps.ts';
import { failingStepsOf } from '../../../domain/workflows/failing-steps.ts';

export function shownTask(stored: Task, source: QueriesSource, cold: ColdReader, preview?: number): TaskView {
  const { task, problem } = cold.shown(stored);
  const progress = progressOf(task, source.roster, source.now());
  const view = preview === undefined ? taskView(task, progress) : taskPreview(task, progress, preview);
  if (task.cold !== undefined || needsRead(task.spec.payload))
    Object.assign(view, { incomplete: problem?.message ?? 'the value stream was not read' });
  const runningSteps = runningStepsOf(task, source.roster);
  const steps = runningSteps === null ? recordedStepsOf(task) : unfinishedSteps(task, runningSteps);
  if (steps.length > 0) Object.assign(view, { atSteps: steps });
  const [failing] = failingStepsOf(task);
  if (failing !== undefined) Object.assign(view, { failingSince: failing.since });
  return runningSteps === null ? view : { ...view, runningSteps };
}

export function tasksPage(
  catalog: Catalog,
  { source, cold }: { readonly source: QueriesSource; readonly cold: ColdReader },
  query: TasksQuery,
  cut: Cut,
): TasksPage {
  // A payload whose loss was accepted matches nothing. Any other that cannot be read fails the search.
  const searched = (stored: Task): Task => {
    const { task, problem } = cold.shown(stored);
    if (problem !== undefined && coreBytesOf(stored) > 0) throw errorOf(problem);
    return task;
  };
  const { preview, sort } = query;
  const filter = withTimes(query, source.ledgerNow());
  const page = <T extends { readonly ordinal: number }>(
    found: Found<T>,
    { order }: Pick<Slice, 'order'>,
    keyOf: (item: T) => string,
  ): TasksPage => {
    const view = ({ ordinal }: T): TaskView => shownTask(catalog.taskAt(ordinal), source, cold, preview);
    const { items, next } = shownPage(withinReach(catalog, found, keyOf), { order, cut, view, keyOf });
    const { tasks, tasksByType } = catalog.state.counts;
    const byType = Object.fromEntries(tasksByType);
    return { tasks: items, total: found.total, next, byStatus: { ...tasks }, byType };
  };
  if (sort === undefined) {
    const slice = sliceOf(query, ordinalIn);
    return page(catalog.tasks(filter, slice, searched), slice, keyOfTask);
  }
  const slice = sliceOf(query, runKeyIn);
  return page(catalog.sorted(filter, sort, slice, searched), slice, keyOfRun);
}

/** Shortens a page whose cold tasks would need too much of the value stream. */
function withinReach<T extends { readonly ordinal: number }>(
  catalog: Catalog,
  found: Found<T>,
  keyOf: (item: T) => string,
): Found<T> {
  if (catalog.state.packs.size === 0) return found;
  let bytes = 0;
  const end = found.items.findIndex(({ ordinal }) => {
    const isFull = bytes > READ_BYTES_MAX;
    bytes += coreBytesOf(catalog.taskAt(ordinal));
    return isFull;
  });
  const last = found.items[end - 1];
  if (last === undefined) return found;
  return { ...found, items: found.items.slice(0, end), next: { after: keyOf(last), skip: 0 } };
}

function coreBytesOf(task: Task): number {
  return sumOf([...segmentsOf(task, 'core'), ...basesOf(task)], segmentBytes);
}
