/** The schedules on one time axis. A tick is a square, and its task is the bar behind it. */
import { useMemo } from 'preact/hooks';
import type { Page, Schedule } from '../../api/shapes.ts';
import { marksOf, type Span } from '../../parts/axis.ts';
import { Command } from '../../parts/command.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { clock, count, duration, minute } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf, route } from '../../state/route.ts';
import { overview, shownAt, time } from '../../state/shown.ts';
import { rangeFor, ranges, summaryOf, timingOf } from './schedule-text.ts';
import { percentIn, TickTrack } from './tick-track.tsx';
import { pausesOfType } from '../../parts/pausing.tsx';

/** Each schedule comes with its latest runs, and the page is fetched every second. */
const PAGE = 20;
const COMING_TICKS = 50;
const AXIS_MARKS = 8;
/** A smaller difference between the clocks is the delay of the response. */
const SKEW_MS_MIN = 5_000;

export function ScheduleList() {
  const { id, filter } = route.value;
  const query = { limit: PAGE, ticks: COMING_TICKS, cursor: filter['after'] };
  const { data, problem } = useFetched<Page<Schedule>>('schedules', query);
  const schedules = data?.items ?? [];
  const range = ranges.find(({ name }) => name === filter['range']) ?? rangeFor(schedules);
  const now = shownAt.value;
  const span = { from: now - range.ms / 2, to: now + range.ms / 2 };
  const link = (changes: Readonly<Record<string, string>>): string =>
    hrefOf({ view: 'schedules', id, filter: { ...filter, ...changes } });
  return (
    <section class="region">
      <header>
        <h2>Schedules</h2>
        {schedules.length > 0 && (
          <>
            <span class="legend">
              <span>
                <i class="tick-key" />
                ran
              </span>
              <span>
                <Icon of="skipped" /> skipped
              </span>
              <span>
                <i class="tick-key coming" />
                upcoming
              </span>
            </span>
            <nav class="chips" aria-label="Time range">
              {ranges.map(({ name }) => (
                <a
                  key={name}
                  href={link({ range: name })}
                  aria-current={name === range.name ? 'true' : undefined}
                >
                  {name}
                </a>
              ))}
            </nav>
          </>
        )}
      </header>
      {schedules.length === 0 ? (
        <>
          <Nothing isKnown={data !== null} problem={problem}>
            No schedules. A schedule submits a task repeatedly.
          </Nothing>
          {data !== null && time.value !== 'past' && (
            <Command
              line={`conclave schedule nightly backup --cron '30 2 * * *' --fleet ${overview.value?.status.fleet ?? 'default'}`}
            />
          )}
        </>
      ) : (
        <div class="timetable">
          <Axis span={span} />
          {schedules.map((schedule) => (
            <Row key={schedule.name} schedule={schedule} span={span} />
          ))}
        </div>
      )}
      {data !== null && (data.next_cursor !== null || query.cursor !== undefined) && (
        <p class="pages">
          <span class="dim">
            {count(schedules.length)} of {count(data.total ?? 0)}
          </span>
          {query.cursor !== undefined && (
            <a class="accent" href={link({ after: '' })}>
              First page
            </a>
          )}
          {data.next_cursor !== null && (
            <a class="accent" href={link({ after: data.next_cursor })}>
              Next page
            </a>
          )}
        </p>
      )}
    </section>
  );
}

function Axis({ span }: { readonly span: Span }) {
  const { from, to } = span;
  const now = (from + to) / 2;
  const marks = marksOf(span, AXIS_MARKS);
  const [first = 0, second = 0] = marks;
  const label = (at: number): string => {
    if (second - first < 60_000) return clock(at, at);
    return minute(at) === '00:00'
      ? new Date(at).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })
      : minute(at);
  };
  // A narrow list shows every other mark, and keeps those that name a day.
  const day = marks.find((at) => minute(at) === '00:00') ?? first;
  const classOf = (at: number): string =>
    ((at - day) / (second - first)) % 2 === 0 ? 'small' : 'small minor';
  return (
    <div class="axis" aria-hidden="true">
      <svg class="drawing">
        {marks
          .filter((at) => Math.abs(at - now) > (to - from) / 12 && at - from > (to - from) / 25)
          .map((at) => (
            <text key={at} class={classOf(at)} x={percentIn(span, at)} y="14" text-anchor="middle">
              {label(at)}
            </text>
          ))}
        <text class="on" x="50%" y="14" text-anchor="middle">
          {time.value === 'past' ? 'then' : 'now'}
        </text>
      </svg>
    </div>
  );
}

function Row({ schedule, span }: { readonly schedule: Schedule; readonly span: Span }) {
  const { id, filter } = route.value;
  const { name, next } = schedule;
  // Cron follows the NATS server's clock, and the axis is in ledger time.
  const skewMs = useMemo(() => {
    const ahead = schedule.now - shownAt.peek();
    return Math.abs(ahead) < SKEW_MS_MIN ? 0 : ahead;
  }, [schedule]);
  const now = shownAt.value + skewMs;
  const { text, tone } = summaryOf(
    schedule,
    span.from + skewMs,
    pausesOfType(schedule.task_type).at(-1)?.name,
  );
  const [due] = next;
  return (
    <a href={hrefOf({ view: 'schedules', id: name, filter })} aria-current={name === id ? 'true' : undefined}>
      <div>
        <b>{name}</b> <small>{timingOf(schedule)}</small>
      </div>
      <small class={`summary ${tone}`}>{text}</small>
      <TickTrack schedule={schedule} span={span} skewMs={skewMs} />
      <span class="due">
        {due === undefined ? '' : due <= now ? 'due' : `in ${duration(due - now, true)}`}
      </span>
    </a>
  );
}
