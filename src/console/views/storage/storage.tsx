/** The storage view: how much space is left in memory and in the value stream, and what uses them. */
import { byteSize } from '../../../lib/byte-size.ts';
import { History } from './history.tsx';
import { dataKindTitles } from '../../../wire/views/data-kinds.ts';
import type { StorageUse } from '../../api/shapes.ts';
import { Nothing } from '../../parts/nothing.tsx';
import { Proportion, ReportTable, type ReportColumn } from '../../parts/report-table.tsx';
import { capitalised, count, plural } from '../../parts/wording.ts';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';

type Sizes = StorageUse['other'];

export function Storage() {
  const { data, problem } = useFetched<StorageUse>('storage', {}, { pauseMs: SLOW_PAUSE_MS });
  return (
    <div class="report">
      <header>
        <h1>Storage</h1>
      </header>
      {(data === null || problem !== null) && <Nothing class="region" isKnown={false} problem={problem} />}
      {data !== null && <Stores use={data} />}
      {data !== null && <Breakdown use={data} />}
    </div>
  );
}

function Stores({ use: { memory, stream } }: { readonly use: StorageUse }) {
  return (
    <div class="stores">
      <Store
        name="Memory"
        used={memory.used_bytes}
        free={memory.free_bytes}
        until="new work is refused"
        facts={{
          'Also kept: ended tasks that can be evicted': memory.reclaimable_bytes,
          'Limit (keptBytesMax)': memory.max_bytes,
        }}
      />
      {stream === null ? (
        <section aria-label="Value stream">
          <h2>Value stream</h2>
          <p class="dim">Not needed yet. It holds large values and idle tasks.</p>
        </section>
      ) : (
        <Store
          name="Value stream"
          used={stream.live_bytes}
          free={stream.free_bytes}
          until="large payloads are refused"
          facts={{
            ...(stream.archive_bytes !== undefined && { 'In use by the archive': stream.archive_bytes }),
            'Garbage that waits for compaction': stream.garbage_bytes,
            'Limit of the stream': stream.max_bytes,
          }}
        />
      )}
      <History />
    </div>
  );
}

interface StoreProps {
  readonly name: string;
  readonly used: number;
  /** Null, like any of the facts, if no leader has told it. */
  readonly free: number | null;
  readonly until: string;
  readonly facts: Readonly<Record<string, number | null>>;
}

function Store({ name, used, free, until, facts }: StoreProps) {
  return (
    <section aria-label={name}>
      <h2>{name}</h2>
      <p>
        <b>{byteSize(used)}</b> in use{free !== null && `, ${byteSize(free)} left until ${until}`}
      </p>
      {free !== null && <Proportion of={used} max={used + free} />}
      <dl>
        {Object.entries(facts).map(([what, bytes]) => (
          <div key={what}>
            <dt class="dim">{what}</dt>
            <dd>{bytes === null ? 'not known' : byteSize(bytes)}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

function Breakdown({ use }: { readonly use: StorageUse }) {
  const { types, types_total: total, largest } = use;
  const kinds = [
    ...use.kinds.map((row) => ({ ...row, title: capitalised(dataKindTitles[row.kind]) })),
    { ...use.other, title: 'Keys, votes and schedules' },
  ];
  const mostly: ReportColumn<Pick<StorageUse, 'kinds'>> = {
    head: 'Mostly',
    isText: true,
    cell: ({ kinds: [first] }) => first && dataKindTitles[first.kind],
  };
  return (
    <>
      <ReportTable<StorageUse['types'][number]>
        title="By type"
        note={types.length < total && `The largest ${types.length} of ${count(total)} types.`}
        empty="The fleet has no tasks in memory."
        columns={[{ head: 'Type', isText: true, cell: typeCell }, ...sizeColumns(types), mostly]}
        rows={types}
        keyOf={(row) => row.task_type}
      />
      <ReportTable<Sizes & { readonly title: string; readonly kind?: string }>
        title="By kind of data"
        columns={[
          { head: 'Data', isText: true, cell: ({ title }) => title },
          ...sizeColumns(kinds),
          { head: 'Mostly', isText: true, cell: ({ kind }) => largestUserOf(kind, types) },
        ]}
        rows={kinds}
        keyOf={({ title }) => title}
      />
      <ReportTable<StorageUse['largest'][number]>
        title="Largest tasks"
        empty="None."
        columns={[{ head: 'Task', isText: true, cell: taskCell }, ...sizeColumns(largest), mostly]}
        rows={largest}
        keyOf={(row) => row.task_id}
      />
    </>
  );
}

function typeCell({ task_type: type, tasks }: StorageUse['types'][number]) {
  return (
    <>
      <a class="accent" href={hrefOf({ view: 'tasks', filter: { type, status: 'all' } })}>
        {type}
      </a>{' '}
      <small class="dim">{plural(tasks, 'task')}</small>
    </>
  );
}

function taskCell({ task_id: id, task_type: type, name, status }: StorageUse['largest'][number]) {
  return (
    <>
      <a class="accent" href={hrefOf({ view: 'tasks', id })}>
        {name ?? id}
      </a>{' '}
      <small class="dim">
        {type}, {status.replace('_', ' ')}
      </small>
    </>
  );
}

function bytesOf(row: Sizes): number {
  return row.memory_bytes + row.stream_bytes;
}

/** The type that has most of this kind of data. */
function largestUserOf(kind: string | undefined, types: StorageUse['types']): string | undefined {
  const users = types.flatMap(({ task_type: type, kinds }) =>
    kinds.filter((each) => each.kind === kind).map((each) => ({ type, bytes: bytesOf(each) })),
  );
  return users.sort((a, b) => b.bytes - a.bytes)[0]?.type;
}

function sizeColumns(rows: readonly Sizes[]): ReportColumn<Sizes>[] {
  const max = Math.max(...rows.map(bytesOf));
  const size = (bytes: number): string | null => (bytes === 0 ? null : byteSize(bytes));
  return [
    { head: 'Relative size', isText: true, cell: (row) => <Proportion of={bytesOf(row)} max={max} /> },
    { head: 'Memory', cell: (row) => size(row.memory_bytes) },
    { head: 'Value stream', cell: (row) => size(row.stream_bytes) },
  ];
}
