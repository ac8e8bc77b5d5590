/** The tasks view: a list, with one task's panel beside it, or the page of a run. */
import { useEffect, useState } from 'preact/hooks';
import { codesOf } from '../../../domain/tasks/root-cause.ts';
import type { Limits, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { LongList } from '../../parts/long-list.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { noTicks, type Ticks } from '../../parts/ticks.ts';
import { useFetched } from '../../state/fetched.ts';
import { usePages } from '../../state/pages.ts';
import { at, go, hrefOf, route } from '../../state/route.ts';
import { overview } from '../../state/shown.ts';
import { RunPage } from '../run/run-page.tsx';
import { BulkBar } from './bulk-bar.tsx';
import { knownLimits, useColumns } from './columns.tsx';
import { isArchive, isNarrow, queryOf, statusOf } from './filter.ts';
import { Filters } from './filters.tsx';
import { FieldFilters, UnindexedNote, useFieldColumns, useIndexedFields } from './indexed-fields.tsx';
import { NewTask } from './new-task.tsx';
import { isRun } from './task-link.ts';
import { TaskPanel } from './task-panel.tsx';
import { tagsIn } from './tags.tsx';
import { ArchiveNote } from './archive-note.tsx';
import { mayMatchArchived } from '../../../domain/archive/searches.ts';
import { sourceOfTask } from './source-panel.tsx';

const idOf = ({ task_id: id }: Task): string => id;
const nothing = {};

export function Tasks() {
  const { id } = route.value;
  const [run, setRun] = useState<string | null>(null);
  return id !== null && id === run && sourceOfTask(id) === undefined ? (
    <RunPage key={id} id={id} />
  ) : (
    <TaskList onRun={setRun} />
  );
}

/** `onRun` is told of a task that has a page instead of a panel. */
function TaskList({ onRun }: { readonly onRun: (id: string) => void }) {
  const { id, filter } = route.value;
  // A view of the past has only the count of the archive, which comes with any list.
  const isCountOnly = isArchive(filter) && at.value !== null;
  const query = { ...queryOf(isCountOnly ? {} : filter), preview: 0 };
  const tasks = usePages<Task>('tasks', query, idOf, { isCostly: isArchive(filter) });
  const [ticks, setTicks] = useTicks(tasks.key);
  const { statistics, problem } = tasks;
  const { rows, total } = isCountOnly ? { rows: [], total: null } : tasks;
  const limits = useFetched<Limits>(rows.some(({ status }) => status === 'pending') ? 'limits' : null).data;
  const fields = useIndexedFields(filter['type'], rows);
  const columns = useColumns(rows, {
    key: tasks.key,
    isWide: id === null,
    fields: useFieldColumns(fields, rows),
  });
  useEffect(() => {
    knownLimits.value = limits?.limits ?? [];
  }, [limits]);
  return (
    <div class="sheet listing tasks">
      <div>
        <h1 class="sr">Tasks</h1>
        <Filters
          byStatus={statistics?.by_status ?? nothing}
          byType={statistics?.by_type ?? nothing}
          total={total}
          archivedRuns={statistics?.archived_runs}
          hasDiverged={rows.some(({ diverged }) => diverged !== undefined)}
          hasUnread={rows.some(({ status, waiting }) => status === 'suspended' && (waiting?.unread ?? 0) > 0)}
          groups={[...new Set(rows.flatMap(({ group }) => group ?? []))]}
          tags={[...new Set(rows.flatMap(tagsIn))]}
          codes={[...new Set(rows.flatMap(({ error }) => (error === undefined ? [] : codesOf(error))))]}
        >
          <FieldFilters fields={fields} rows={rows} />
        </Filters>
        <UnindexedNote count={tasks.unindexed} />
        {isArchive(filter) && <ArchiveNote onGoOn={tasks.goOn} />}
        {problem !== null && (
          <p class="remark bad" role="alert">
            <Icon of="attention" /> {problem}
          </p>
        )}
        {rows.length === 0 ? (
          problem === null &&
          !isCountOnly &&
          tasks.goOn === null &&
          (tasks.isEmpty === true ? (
            <NoTasks hasArchive={statistics?.archived_runs !== undefined} />
          ) : (
            <Nothing class="none" isKnown={false} />
          ))
        ) : (
          <LongList
            key={tasks.key}
            name="Tasks"
            rows={rows}
            keyOf={idOf}
            columns={columns}
            total={total}
            open={id}
            onOpen={(task) => {
              if (isRun(task)) onRun(task.task_id);
              go({ id: task.task_id });
            }}
            ticks={ticks}
            onTick={setTicks}
            onSee={tasks.see}
          />
        )}
        <BulkBar rows={rows} total={total} unindexed={tasks.unindexed} ticks={ticks} onTick={setTicks} />
      </div>
      {id === 'new' ? (
        <NewTask types={Object.keys(statistics?.by_type ?? nothing)} />
      ) : (
        id !== null && <TaskPanel key={id} id={id} onRun={() => onRun(id)} />
      )}
    </div>
  );
}

/** The selection resets when the filter changes, since it would then cover different tasks. */
function useTicks(key: string): readonly [Ticks, (ticks: Ticks) => void] {
  const [held, hold] = useState({ key, ticks: noTicks });
  return [held.key === key ? held.ticks : noTicks, (ticks) => hold({ key, ticks })];
}

function NoTasks({ hasArchive }: { readonly hasArchive: boolean }) {
  const { filter } = route.value;
  const isAll = statusOf(filter) === 'all';
  const mayBeArchived =
    hasArchive && mayMatchArchived({ ...filter, status: isAll ? undefined : statusOf(filter) });
  const hasEnded = overview.value?.status.tasks.total !== 0 || hasArchive;
  return (
    <div class="remark">
      <p>
        {mayBeArchived
          ? 'No matching tasks. The archive may have some.'
          : isNarrow(filter) || filter['sort'] !== undefined || statusOf(filter) !== 'open'
            ? 'No matching tasks.'
            : 'No tasks are waiting or running.'}
      </p>
      <p class="dim">
        {mayBeArchived ? (
          <a class="accent" href={hrefOf({ view: 'tasks', filter: { ...filter, status: 'archived' } })}>
            Search the archive
          </a>
        ) : filter['search'] !== undefined && !isAll ? (
          <a class="accent" href={hrefOf({ view: 'tasks', filter: { ...filter, status: 'all' } })}>
            Search tasks of every status
          </a>
        ) : isNarrow(filter) || filter['sort'] !== undefined ? (
          <a class="accent" href={hrefOf({ view: 'tasks', filter: { status: statusOf(filter) } })}>
            Clear the filter
          </a>
        ) : isAll || !hasEnded ? (
          'None have been submitted yet, or their retention period has passed.'
        ) : (
          <a class="accent" href={hrefOf({ view: 'tasks', filter: { status: 'all' } })}>
            Show ended tasks
          </a>
        )}
      </p>
    </div>
  );
}
