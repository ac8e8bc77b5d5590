/** `conclave tasks` lists tasks. */
import { isUnreached, operationText } from '../../domain/divergence/divergence-text.ts';
import { shellQuoted, withFleetOption } from '../../lib/suggestions.ts';
import { versionCell } from '../../domain/versions/version-text.ts';
import {
  ARCHIVED_HELP,
  mapTaskFilters,
  SORT_HELP,
  TASK_CURSOR_MAX,
  taskFilterNames,
  taskSorts,
} from '../../domain/tasks/filters.ts';
import { given } from '../../domain/base/fields.ts';
import { duration } from '../../lib/duration.ts';
import type { Command } from 'commander';
import { errorText } from '../../domain/base/error-text.ts';
import type { TaskFilter, TaskPage, TaskView } from '../../index.ts';
import { taskStatuses } from '../../domain/base/statuses.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { ago, brief, countsOf, pageOf, type Cell } from '../output/output.ts';
import { clipped, paragraphs, type Printable } from '../output/styled.ts';
import { withTaskFilters } from '../input/task-filter-options.ts';
import { integer, oneOf, text } from '../input/values.ts';
import { mayMatchArchived } from '../../domain/archive/searches.ts';
import { kebabCase } from '../../lib/snake-case.ts';
import { isDiverged, previewText, remediesOf, statusText } from './task.ts';
import { counted } from '../../lib/counted.ts';
import { conditionTexts } from '../../domain/tasks/where-text.ts';

interface Options extends TaskFilter {
  readonly count?: true;
  readonly by?: string;
  readonly newest?: true;
}

const PAGE_SIZE = 50;
/** Requests after which a search of the archive prints what it has, with the cursor. */
const ARCHIVE_REQUESTS_MAX = 100;
const listed = ['open', ...taskStatuses] as const;

/** Each is shown if a task of the page has something for it. */
const optionalColumns = [
  {
    title: 'step',
    isFor: ({ atSteps }: TaskView): boolean => atSteps !== undefined,
    cell: ({ atSteps = [] }: TaskView): Cell => clipped(atSteps.join(', '), 40),
  },
  {
    title: 'diverged',
    isFor: isDiverged,
    cell: ({ diverged }: TaskView): Cell => diverged && ago(diverged.since),
  },
  {
    title: 'not reached',
    isFor: isDiverged,
    cell: ({ diverged }: TaskView): Cell =>
      diverged === undefined
        ? null
        : clipped(diverged.expected === null ? diverged.message : operationText(diverged.expected), 40),
  },
  {
    title: 'began instead',
    isFor: isDiverged,
    cell: ({ diverged }: TaskView): Cell =>
      diverged?.instead
        ? clipped(isUnreached(diverged) ? operationText(diverged.instead) : diverged.message, 60)
        : null,
  },
  {
    title: 'unread',
    isFor: ({ waiting }: TaskView): boolean => (waiting?.unread ?? 0) > 0,
    cell: ({ waiting }: TaskView): Cell => waiting?.unread,
  },
  {
    title: 'index',
    isFor: ({ index, indexError }: TaskView): boolean => (index ?? indexError) !== undefined,
    cell: ({ index = {}, indexError }: TaskView): Cell =>
      clipped(
        indexError ??
          Object.entries(index)
            .map(([field, value]) => `${field}=${value}`)
            .join(' '),
        80,
      ),
  },
  {
    title: 'version',
    isFor: ({ version }: TaskView): boolean => version !== undefined,
    cell: ({ attempt, version, startVersion, ranVersion }: TaskView): Cell =>
      versionCell(attempt, ranVersion ?? version, startVersion),
  },
];

export function addTasks(program: Command): void {
  withTaskFilters(program.command('tasks'))
    .description('list tasks')
    .option(
      '--status <status>',
      `open: all that have not ended; or ${taskStatuses.join(', ')}`,
      oneOf('status', listed),
    )
    .option('--sort <key>', `name, state or entered: ${SORT_HELP}`, oneOf('sort', taskSorts))
    .option('--archived', ARCHIVED_HELP)
    .option('--count', 'only count the tasks')
    .option('--by <field>', 'count the tasks with each value of this indexed field')
    .option('--newest', 'newest first (default: oldest first); reverses --sort')
    .option(
      '--cursor <cursor>',
      'continue from a previous page',
      text('cursor', { min: 1, max: TASK_CURSOR_MAX }),
    )
    .option('--skip <n>', 'skip this many', integer('skip', { min: 0 }))
    .option('--limit <n>', 'page size (default: 50)', integer('limit', { min: 1, max: 500 }))
    .action(onFleet(list));
}

async function list({ fleet, shared, print, warnOfUnknown }: Connected, options: Options): Promise<void> {
  const { status, sort, archived, newest, cursor, skip, limit } = options;
  const order = newest === true ? ('newest' as const) : undefined;
  const filter = given({
    ...mapTaskFilters((_, name) => options[name]),
    status,
    sort,
    archived,
    order,
    cursor,
    skip,
    limit,
  }) as TaskFilter;
  if (options.count === true || options.by !== undefined) {
    const counts = await fleet.countTasks(filter, { by: options.by });
    const rows = (counts.groups ?? []).map(({ value, count }) => [String(value), count]);
    const summary = counted(counts.total, 'task') + unindexedText(counts);
    print(counts, () =>
      options.by === undefined ? summary : pageOf([options.by, 'tasks'], rows, { summary, next: null }),
    );
    return;
  }
  const page = await searched(fleet, filter);
  if (page.total === 0) await warnOfUnknown(filter);
  const hasRuns = page.tasks.some(({ enteredAt }) => enteredAt !== undefined);
  const optional = optionalColumns.filter(({ isFor }) => page.tasks.some(isFor));
  const titles = [
    'id',
    'type',
    ...(hasRuns ? ['name', 'state', 'for'] : []),
    ...optional.map(({ title }) => title),
    'status',
    'target',
    'priority',
    'agent',
    'attempt',
    'submitted',
    'waited',
    'ran',
    'result',
  ];
  print(page, () => {
    const shown = `${page.tasks.length} of ${page.total ?? 'an unknown number'} shown${unindexedText(page)}`;
    const summary =
      page.archivedRuns === undefined
        ? `${shown}; all tasks: ${countsOf(page.byStatus)}`
        : `${shown}; not archived: ${countsOf(page.byStatus)}; in the archive${archived === true ? '' : ' (--archived)'}: ${page.archivedRuns}`;
    const table = pageOf(
      titles,
      page.tasks.map((task) =>
        rowOf(task, [...(hasRuns ? runCells(task) : []), ...optional.map(({ cell }) => cell(task))]),
      ),
      { summary, next: page.next },
    );
    const first = page.tasks.find(({ diverged }) => diverged !== undefined);
    return paragraphs([
      table,
      ...(first === undefined ? [] : remediesOf(first, shared.fleet)),
      ...archiveOffer(page, filter, shared.fleet),
    ]);
  });
}

function unindexedText({ unindexed = 0 }: Pick<TaskPage, 'unindexed'>): string {
  return unindexed === 0 ? '' : `; ${unindexed} left out as unindexed (--unindexed)`;
}

/** The same search in the archive, if memory has no match and the archive may have one. */
function archiveOffer({ total, archivedRuns }: TaskPage, filter: TaskFilter, fleet: string): Printable[] {
  if (total !== 0 || archivedRuns === undefined || filter.archived === true || !mayMatchArchived(filter))
    return [];
  const flags = (['status', ...taskFilterNames] as const).flatMap((name) => {
    const values = name === 'where' ? conditionTexts(filter.where ?? {}) : [filter[name] ?? []].flat();
    return values.map(
      (value) => `--${kebabCase(name)}${value === true ? '' : ` ${shellQuoted(String(value))}`}`,
    );
  });
  const command = [withFleetOption('conclave tasks --archived', fleet), ...flags].join(' ');
  return [`nothing in memory matches, but the archive may have it: ${command}`];
}

/** One request searches a limited number of tasks, so this continues until the page is full or all have been searched. */
async function searched(fleet: Connected['fleet'], filter: TaskFilter): Promise<TaskPage> {
  const { skip: _, limit = PAGE_SIZE, ...rest } = filter;
  let page = await fleet.tasks(filter);
  let requestsLeft = filter.archived === true ? ARCHIVE_REQUESTS_MAX - 1 : Infinity;
  while (page.total === null && page.next !== null && page.tasks.length < limit && requestsLeft > 0) {
    requestsLeft -= 1;
    const more = await fleet.tasks({ ...rest, cursor: page.next, limit: limit - page.tasks.length });
    // A page of the archive counts only the runs that it has passed.
    const unindexed =
      filter.archived === true && more.unindexed !== undefined
        ? more.unindexed + (page.unindexed ?? 0)
        : more.unindexed;
    page = { ...more, ...given({ unindexed }), tasks: [...page.tasks, ...more.tasks] };
  }
  const isWhole = page.next === null && filter.cursor === undefined && (filter.skip ?? 0) === 0;
  return isWhole && filter.archived !== true ? { ...page, total: page.total ?? page.tasks.length } : page;
}

function durationCell(ms: number | undefined): Cell {
  return ms === undefined ? null : duration(ms);
}

/** The name, the states and the time in them. */
function runCells({ name, waiting, enteredAt, failingSince, endedAt }: TaskView): Cell[] {
  const isOpen = enteredAt !== undefined && endedAt === null;
  const stay = isOpen ? duration(Math.max(0, Date.now() - (failingSince ?? enteredAt))) : null;
  return [clipped(name ?? '', 40), clipped(waiting?.states.join(', ') ?? '', 40), stay];
}

function rowOf(task: TaskView, run: readonly Cell[]): Cell[] {
  const { id, type, target, priority, agent, attempt, submittedAt, error, result } = task;
  const value = task.resultPreview === undefined ? brief(result) : previewText(task.resultPreview, 48);
  const outcome = error === undefined ? value : clipped(errorText(error), 48);
  const times = [ago(submittedAt), durationCell(task.waitingMs), durationCell(task.runMs)];
  return [
    id,
    type,
    ...run,
    statusText(task),
    clipped(target ?? '', 32),
    priority,
    agent,
    attempt,
    ...times,
    outcome,
  ];
}
