/** The sources, with their positions and lags. "Needs attention" has the reason why one waits or has stopped. */
import type { Status } from '../../api/shapes.ts';
import { ReportTable, type ReportColumn } from '../../parts/report-table.tsx';
import { count } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';

export type SourceRow = NonNullable<Status['sources']>[number];

export const sourceTones: Readonly<Record<SourceRow['state'], string | undefined>> = {
  reading: undefined,
  paused: 'warn',
  unassigned: 'warn',
  waiting: 'warn',
  stopped: 'bad',
};

export function SourceTable({ status: { sources } }: { readonly status: Status }) {
  if (sources === undefined) return null;
  const columns: readonly ReportColumn<SourceRow>[] = [
    {
      head: 'Source',
      isText: true,
      cell: ({ name, task, stream }) => (
        <>
          <a class="accent" href={hrefOf({ view: 'tasks', id: task })}>
            {name}
          </a>{' '}
          <small class="dim">{stream}</small>
        </>
      ),
    },
    {
      head: 'State',
      isText: true,
      cell: ({ state, reason }) => (
        <span class={sourceTones[state]} title={reason}>
          {state}
        </span>
      ),
    },
    { head: 'Position', cell: ({ position }) => (position === null ? null : count(position)) },
    { head: 'Lag', cell: ({ lag }) => (lag === null ? null : count(lag)) },
    {
      head: 'Refused',
      cell: ({ name, refused, refused_type }) =>
        refused === 0 ? null : (
          <a class="accent" href={hrefOf({ view: 'failures', filter: { type: refused_type } })}>
            {count(refused)}
            <span class="sr"> refused messages of {name}</span>
          </a>
        ),
    },
  ];
  return (
    <div class="report sources">
      <ReportTable
        title="Sources"
        note="The lag counts the messages that a source has yet to read."
        columns={columns}
        rows={sources}
        keyOf={({ name }) => name}
      />
    </div>
  );
}
