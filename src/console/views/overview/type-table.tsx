/** Each task type's recent outcomes, and its waiting and run times. */
import { useState } from 'preact/hooks';
import type { Overview, TaskType, TaskTypes } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { PauseButton } from '../../parts/pausing.tsx';
import { clock, count, duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';

const FETCHED_MAX = 100;
const SHOWN = 10;
const windows = [
  { name: 'Last 5 minutes', ms: 300_000 },
  { name: 'Last hour', ms: 3_600_000 },
] as const;

export function TypeTable({ fleet }: { readonly fleet: Overview }) {
  const [windowMs, setWindowMs] = useState<number>(windows[0].ms);
  const [isWhole, setWhole] = useState(false);
  const { data } = useFetched<TaskTypes>('types', { window_ms: windowMs, limit: FETCHED_MAX });
  if (fleet.work.length === 0) return null;
  const types = data?.types ?? [];
  const slowest = slowestOf(types);
  // The server's order decides which types are shown. They are listed by name, so that rows keep their place.
  const chosen = types.filter((each, index) => isWhole || index < SHOWN || each === slowest);
  const rows = chosen.toSorted(
    (a, b) => Number(b.failed > 0) - Number(a.failed > 0) || a.task_type.localeCompare(b.task_type),
  );
  const paused = new Set(fleet.status.pauses.map(({ name }) => name));
  return (
    <section class="types" aria-labelledby="types">
      <header>
        <h2 id="types">Task types</h2>
        <p class="dim">
          {slowest !== undefined &&
            `Slowest: ${slowest.task_type}, ${duration(slowest.run_ms?.p95 ?? 0)} at p95. `}
          {data !== null && data.to - data.from < windowMs && `Counted since ${clock(data.from, data.to)}.`}
        </p>
        <select
          class="button choice"
          aria-label="Period"
          value={windowMs}
          onChange={({ currentTarget }) => setWindowMs(Number(currentTarget.value))}
        >
          {windows.map(({ name, ms }) => (
            <option key={ms} value={ms}>
              {name}
            </option>
          ))}
        </select>
      </header>
      <table class="table">
        <thead>
          <tr>
            <th>Type</th>
            <Head name="Completed" note="per min" />
            <Head name="Failed" note="per min" />
            <Head name="Waited" note="p95" lead="p50" />
            <Head name="Ran" note="p95" lead="p50" />
            <th>
              <span class="sr">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Row key={row.task_type} row={row} isPaused={paused.has(`type:${row.task_type}`)} />
          ))}
        </tbody>
      </table>
      {data !== null && rows.length < data.total && (
        <p class="remark dim">
          {count(rows.length)} of {count(data.total)} types.{' '}
          {!isWhole && (
            <button class="inline" onClick={() => setWhole(true)}>
              Show more
            </button>
          )}
        </p>
      )}
    </section>
  );
}

/** The type with the highest p95 of run time, if there are others to compare it with. */
function slowestOf(types: readonly TaskType[]): TaskType | undefined {
  const timed = types.filter(({ run_ms: runMs }) => runMs !== null);
  const sorted = timed.toSorted((a, b) => (b.run_ms?.p95 ?? 0) - (a.run_ms?.p95 ?? 0));
  return sorted.length > 1 ? sorted[0] : undefined;
}

function Head({
  name,
  lead,
  note,
}: {
  readonly name: string;
  readonly lead?: string;
  readonly note: string;
}) {
  return (
    <th class="num">
      <span>
        {name} {lead}
      </span>
      <span>{note}</span>
    </th>
  );
}

function Row({ row, isPaused }: { readonly row: TaskType; readonly isPaused: boolean }) {
  const { task_type: type, completed, failed } = row;
  return (
    <tr>
      <td class="name">
        <a href={hrefOf({ view: 'types', id: type })} title={type}>
          {type}
        </a>
        {isPaused && (
          <small class="warn">
            <Icon of="pause" /> paused
          </small>
        )}
      </td>
      <td class="num">
        <span>{count(completed)}</span>
        <span class="dim">{rateText(row.completed_per_minute)}</span>
      </td>
      <td class="num">
        {failed === 0 ? (
          <span class="dim">0</span>
        ) : (
          <a class="bad" href={hrefOf({ view: 'failures', filter: { type } })}>
            <Icon of="failed" /> {count(failed)}
            <span class="sr"> failed tasks of {type}</span>
          </a>
        )}
        <span class="dim">{rateText(row.failed_per_minute)}</span>
      </td>
      <Times of={row.waiting_ms} />
      <Times of={row.run_ms} />
      <td class="num">
        <PauseButton name={`type:${type}`} isPaused={isPaused} />
      </td>
    </tr>
  );
}

function rateText(perMinute: number): string {
  return perMinute === 0
    ? '–'
    : count(perMinute < 10 ? Number(perMinute.toPrecision(2)) : Math.round(perMinute));
}

function Times({ of }: { readonly of: TaskType['run_ms'] }) {
  return (
    <td class="num">
      <span>{of === null ? '–' : duration(of.p50, true)}</span>
      <span>{of === null ? '–' : duration(of.p95, true)}</span>
    </td>
  );
}
