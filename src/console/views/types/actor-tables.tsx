/** The tables on the page of an actor's type: its blocked actors, its methods, their rejections, and its busiest actors. */
import type { ComponentChildren } from 'preact';
import { callLabel } from '../../../domain/workflows/current-call.ts';
import type { TypeHistory, TypeSummary } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { Proportion, ReportTable } from '../../parts/report-table.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt, time } from '../../state/shown.ts';
import { useRejections } from '../actor/rejections.tsx';
import { percent, timeColumns } from './cells.tsx';

type Method = NonNullable<TypeSummary['methods']>[number];

interface Props {
  readonly summary: TypeSummary;
  readonly busiest: TypeHistory['busiest'];
  /** Chooses the version whose methods are shown. */
  readonly control: ComponentChildren;
}

export function ActorTables({ summary, busiest, control }: Props) {
  return (
    <>
      {summary.blocked !== undefined && <Blocked of={summary.blocked} />}
      <Methods summary={summary} control={control} />
      <Rejections type={summary.task_type} />
      {busiest.length > 0 && time.value !== 'past' && <Busiest busiest={busiest} />}
    </>
  );
}

function actorLink({ task_id: id, name }: { readonly task_id: string; readonly name: string | null }) {
  return (
    <a class="accent" href={hrefOf({ view: 'tasks', id })}>
      {name ?? id}
    </a>
  );
}

function Blocked({ of: { total, actors } }: { readonly of: NonNullable<TypeSummary['blocked']> }) {
  const share = actors.length < total ? ` The longest ${actors.length} of ${count(total)} are shown.` : '';
  return (
    <ReportTable
      title="Blocked actors"
      note={`One call keeps the others waiting. It can be dropped on the actor's page.${share}`}
      columns={[
        { head: 'Actor', isText: true, cell: actorLink },
        {
          head: 'In',
          isText: true,
          cell: ({ call }) => callLabel({ number: call.number, type: call.method }),
        },
        { head: 'For', cell: ({ call }) => duration(Math.max(0, shownAt.value - call.since), true) },
        { head: 'Calls behind it', cell: ({ call }) => count(call.waiting) },
      ]}
      rows={actors}
      keyOf={({ task_id: id }) => id}
    />
  );
}

function Methods({ summary: { methods = [], versions }, control }: Omit<Props, 'busiest'>) {
  return (
    <ReportTable<Method>
      title="Methods"
      note="The share of rejections and the durations are of each method's latest calls."
      empty="No call has ended yet."
      control={control}
      columns={[
        {
          head: 'Method',
          isText: true,
          cell: ({ method, version }) => (
            <>
              {method} {versions.length > 1 && <small class="dim">version {version}</small>}
            </>
          ),
        },
        { head: 'Calls', cell: ({ calls }) => count(calls) },
        { head: 'Last 5 min', cell: ({ recent }) => count(recent.calls) },
        {
          head: 'Rejected',
          isOptional: true,
          cell: ({ rejected, rejected_share: share }) => (rejected === 0 ? null : percent(share)),
        },
        ...timeColumns('Took', ({ duration_ms: ms }: Method) => ms),
      ]}
      rows={methods}
      keyOf={({ method, version }) => `${version} ${method}`}
    />
  );
}

function Rejections({ type }: { readonly type: string }) {
  const { groups, problem, unlisted } = useRejections({ type });
  if (groups.length === 0 && problem === null) return null;
  const now = shownAt.value;
  const more = unlisted === 0 ? '' : ` Smaller groups have ${plural(unlisted, 'more call')}.`;
  return (
    <ReportTable
      title="Rejected calls"
      note={`In the last 7 days. One-way calls and reminders are not awaited, so no caller sees their errors.${more}`}
      empty={problem ?? ''}
      columns={[
        {
          head: 'Error',
          isText: true,
          cell: ({ cause, root_cause: { message } }) => (
            <a class="accent" href={hrefOf({ view: 'failures', id: cause, filter: { type } })}>
              {message === '' ? 'no message' : message}
            </a>
          ),
        },
        { head: 'Method', isText: true, cell: ({ rejected }) => rejected.method },
        { head: 'Calls', cell: (group) => count(group.count) },
        {
          head: 'Not awaited',
          cell: ({ rejected: { unawaited } }) =>
            unawaited === 0 ? null : (
              <span class="bad">
                <Icon of="failed" /> {count(unawaited)}
              </span>
            ),
        },
        { head: 'Since', cell: ({ first_at: at }) => clock(at, now) },
        { head: 'Last', cell: ({ last_at: at }) => clock(at, now) },
      ]}
      rows={groups}
      keyOf={({ cause }) => cause}
    />
  );
}

function Busiest({ busiest }: Pick<Props, 'busiest'>) {
  const max = busiest[0]?.calls ?? 0;
  return (
    <ReportTable
      title="Busiest actors"
      note="In the last hour."
      columns={[
        { head: 'Actor', isText: true, cell: actorLink },
        { head: 'Compared', isText: true, cell: ({ calls }) => <Proportion of={calls} max={max} /> },
        { head: 'Calls', cell: ({ calls }) => count(calls) },
      ]}
      rows={busiest}
      keyOf={({ task_id: id }) => id}
    />
  );
}
