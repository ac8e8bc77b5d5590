/** The actors of one type, each with what it is doing. */
import { useMemo } from 'preact/hooks';
import type { Task } from '../../api/shapes.ts';
import { Chips, FilterBar } from '../../parts/filters.tsx';
import { Icon } from '../../parts/icon.tsx';
import { LongList, type Column } from '../../parts/long-list.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { plural } from '../../parts/wording.ts';
import { usePages } from '../../state/pages.ts';
import { go, route } from '../../state/route.ts';
import { Age, Reason, Standing } from '../tasks/columns.tsx';
import { withType } from '../tasks/field-filters.ts';
import { queryOf } from '../tasks/filter.ts';
import { FieldFilters, UnindexedNote, useFieldColumns, useIndexedFields } from '../tasks/indexed-fields.tsx';
import { PausesOfType } from '../../parts/pausing.tsx';

const idOf = ({ task_id: id }: Task): string => id;

const statuses = [
  { value: '', name: 'Open' },
  { value: 'failed', name: 'Failed' },
  { value: 'all', name: 'All' },
];

const columnsWith = (fields: readonly Column<Task>[]): readonly Column<Task>[] => [
  {
    area: 'name',
    head: 'Name',
    width: 240,
    wanted: 480,
    cell: ({ name, task_id: id }) => <span title={name}>{name ?? id}</span>,
  },
  { area: 'status', head: 'Status', width: 136, cell: (task) => <Activity task={task} /> },
  ...fields,
  { area: 'reason', head: 'Agent or reason', cell: (task) => !isIdle(task) && <Reason task={task} /> },
  {
    area: 'age',
    head: 'In status',
    width: 112,
    isNumber: true,
    cell: ({ entered_at: at }) => at !== undefined && <Age at={at} />,
  },
];

export function ActorList({ type, types }: { readonly type: string; readonly types: readonly string[] }) {
  const { filter } = route.value;
  const actors = usePages<Task>('tasks', { ...queryOf({ ...filter, type }), preview: 0 }, idOf);
  const fields = useIndexedFields(type, actors.rows);
  const fieldColumns = useFieldColumns(fields, actors.rows);
  const columns = useMemo(() => columnsWith(fieldColumns), [fieldColumns]);
  return (
    <>
      <FilterBar placeholder="Name" isFolding={fields.length > 0}>
        <select
          class="button choice chosen"
          aria-label="Type"
          value={type}
          onChange={({ currentTarget }) => go({ filter: withType(filter, currentTarget.value) })}
        >
          {types.map((each) => (
            <option key={each} value={each}>
              Type: {each}
            </option>
          ))}
        </select>
        <FieldFilters fields={fields} rows={actors.rows} />
        <Chips name="Status" field="status" choices={statuses} />
        {actors.total !== null && <p class="dim">{plural(actors.total, 'actor')}</p>}
      </FilterBar>
      <PausesOfType type={type} />
      <UnindexedNote count={actors.unindexed} />
      {actors.rows.length === 0 ? (
        <Nothing class="none" isKnown={actors.isEmpty === true} problem={actors.problem}>
          No matching actors.
        </Nothing>
      ) : (
        <LongList
          key={actors.key}
          name="Actors"
          rows={actors.rows}
          keyOf={idOf}
          columns={columns}
          total={actors.total}
          onOpen={({ task_id: id }) => go({ id, filter: { ...filter, type } })}
          onSee={actors.see}
        />
      )}
    </>
  );
}

/** A call stays among the unread messages until its method has ended. */
function isIdle({ status, waiting, diverged }: Task): boolean {
  return status === 'suspended' && diverged === undefined && waiting?.unread === 0;
}

/** An actor is `suspended` both between its calls and while one of them waits. */
function Activity({ task }: { readonly task: Task }) {
  if (task.status !== 'suspended' || task.diverged !== undefined) return <Standing task={task} />;
  return (
    <>
      <Icon of={isIdle(task) ? 'pending' : 'suspended'} tone="dim" />
      {isIdle(task) ? 'idle' : 'in a call'}
    </>
  );
}
