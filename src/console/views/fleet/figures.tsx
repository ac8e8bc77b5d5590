/** Five metrics with sparklines. A vertical line marks a change of leader. */
import type { ComponentChildren } from 'preact';
import { MINUTE_MS } from '../../../lib/duration.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { History, Overview } from '../../api/shapes.ts';
import { count, duration, minute } from '../../parts/wording.ts';
import { frame, history, spanMs, spans } from '../../state/history.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf } from '../../state/route.ts';
import { time } from '../../state/shown.ts';
import { placeOf, type Frame } from '../../state/time-scale.ts';
import { stand } from '../../state/travel.ts';
import { grouped, HEIGHT, sparkOf } from './spark.ts';

const POINTS = 60;

type Series = History['figures'];

export function Figures({ fleet }: { readonly fleet: Overview }) {
  const { tasks, has_leader: hasLeader } = fleet.status;
  const { waiting_ms: waitMs, oldest_waiting_ms: oldestMs } = tasks;
  const last = spans.find(({ ms }) => ms === spanMs.value)?.name ?? '';
  return (
    <section class="figures" aria-label={`The last ${last}`}>
      <Figure
        name="Completed per minute"
        value={count(tasks.completed_per_minute)}
        of="completed"
        least={4}
      />
      <Figure
        name="Failed per minute"
        value={count(tasks.failed_per_minute)}
        note={
          tasks.by_status.failed > 0 && (
            <a class="accent" href={hrefOf({ view: 'failures', filter: { since: '1h' } })}>
              Causes
            </a>
          )
        }
        isBad={tasks.failed_per_minute > 0}
        of="failed"
        least={4}
      />
      <Figure
        name="Queue time"
        value={waitMs === null || !hasLeader ? '–' : duration(waitMs)}
        note={hasLeader ? '' : 'no leader'}
        of="wait_ms"
        least={1_000}
      />
      <Figure
        name="Pending tasks"
        value={count(tasks.by_status.pending)}
        note={oldestMs === null ? '' : `oldest ${duration(oldestMs, true)}`}
        of="pending"
        least={4}
      />
      <Retries />
    </section>
  );
}

/** Retries in the last minute. If there were none, the note says when the last was. */
function Retries() {
  const shown = history.value;
  const end = time.value === 'past' ? stand.value.at : null;
  const retries = shown === null ? [] : until(shown.figures.retries, shown, end);
  const lately = Math.max(1, Math.round(MINUTE_MS / (shown?.step_ms ?? MINUTE_MS)));
  const now = sumOf(retries.slice(-lately), (each) => each ?? 0);
  const last = retries.findLastIndex((each) => each !== null && each > 0);
  const note =
    now > 0 || last < 0 || shown === null
      ? ''
      : `last at ${minute(shown.from + (last + 0.5) * shown.step_ms)}`;
  return (
    <Figure
      name="Retries per minute"
      value={shown === null ? '–' : count(now)}
      note={note}
      of="retries"
      least={2}
    />
  );
}

function Figure({
  name,
  value,
  note = '',
  isBad = false,
  of,
  least,
}: {
  readonly name: string;
  readonly value: string;
  readonly note?: ComponentChildren;
  readonly isBad?: boolean;
  readonly of: Exclude<keyof Series, 'sequences' | 'entries'>;
  /** Minimum value at the top of the sparkline. */
  readonly least: number;
}) {
  const [shown, shownFrame] = [history.value, frame.value];
  return (
    <div class="figure">
      <h2>{name}</h2>
      <p class={isBad ? 'bad' : undefined}>
        {value} {note !== '' && <small>{note}</small>}
      </p>
      {shown === null || shownFrame === null ? (
        <svg class="spark" aria-hidden="true" />
      ) : (
        <Drawn history={shown} frame={shownFrame} of={of} least={least} />
      )}
    </div>
  );
}

function Drawn({
  history: shown,
  frame: shownFrame,
  of,
  least,
}: {
  readonly history: History;
  readonly frame: Frame;
  readonly of: Exclude<keyof Series, 'sequences' | 'entries'>;
  readonly least: number;
}) {
  const end = time.value === 'past' ? stand.value.at : null;
  const by = of === 'wait_ms' ? 'mean' : of === 'pending' ? 'last' : 'sum';
  const steps = shown.figures[of];
  const size = Math.ceil(steps.length / POINTS);
  const values = grouped(until<number | null>(steps, shown, end), { size, by });
  const all = Math.ceil(steps.length / size);
  const { line, area } = sparkOf(
    [...values, ...Array<null>(Math.max(0, all - values.length)).fill(null)],
    least,
  );
  const changes = shown.terms.filter(
    ({ started_at: at }) => at > shownFrame.from && (end === null || at <= end),
  );
  return (
    <svg class="spark" viewBox={`0 0 100 ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      <path class="area" d={area} />
      <path d={line} />
      {changes.map(({ term, started_at: at }) => {
        const x = 100 * placeOf(at, shownFrame);
        return <line key={term} class="term" x1={x} x2={x} y1={-2} y2={HEIGHT} />;
      })}
    </svg>
  );
}

/** The values up to `end`, or up to now. Steps before the oldest retained entry are null. */
function until<Value>(
  values: readonly Value[],
  { from, step_ms: stepMs, oldest }: History,
  end: number | null,
): readonly (Value | null)[] {
  const first = Math.floor(((oldest?.at ?? from) - from) / stepMs);
  const known = values.slice(0, Math.ceil(((end ?? ledgerNow.value) - from) / stepMs));
  return known.map((value, index) => (index < first ? null : value));
}
