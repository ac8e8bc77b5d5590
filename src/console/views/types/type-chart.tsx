/** A type's outcomes over time as bars, with a mark at each change of its version. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../lib/duration.ts';
import { sumOf } from '../../../lib/sum.ts';
import { read, type Query } from '../../api/request.ts';
import type { History, TypeHistory } from '../../api/shapes.ts';
import { placeIn, ticksOf } from '../../parts/axis.ts';
import { useSize } from '../../parts/size.ts';
import { clock, count, minute, span } from '../../parts/wording.ts';
import { SLOW_PAUSE_MS, useFetched, type Fetched } from '../../state/fetched.ts';
import { go, route } from '../../state/route.ts';
import { isMoving, shownAt, time } from '../../state/shown.ts';

type Answer = Pick<History, 'from' | 'step_ms' | 'oldest'> & { readonly of_type?: TypeHistory };
type Deployment = TypeHistory['deployments'][number];

const periods = [
  { value: '', name: 'Last hour', ms: HOUR_MS, steps: 60 },
  { value: '6h', name: 'Last 6 hours', ms: 6 * HOUR_MS, steps: 72 },
  { value: '24h', name: 'Last 24 hours', ms: DAY_MS, steps: 72 },
] as const;

const [TOP, BOTTOM, HEIGHT] = [20, 100, 120];
/** A single failure among thousands of successes must still be seen. */
const BAR_MIN = 2;
const TICK_WIDTH = 110;
const LABEL_WIDTH = 32;
const DEPLOYMENTS_NAMED = 3;

function chosenPeriod(): (typeof periods)[number] {
  return periods.find(({ value }) => value === route.value.filter['period']) ?? periods[0];
}

export function useTypeHistory(type: string): Fetched<Answer> {
  const { ms, steps } = chosenPeriod();
  // The range is chosen for each request, so that the chart stays in sight when a minute ends.
  const reader = (path: string, { at: entry }: Query, abort: AbortSignal): Promise<Answer> => {
    // The server counts whole minutes, and the rest of a past moment's minute had not happened yet.
    const to = (Math.floor(shownAt.peek() / MINUTE_MS) + Number(entry === null)) * MINUTE_MS;
    return read<Answer>(path, { type, from: to - ms, to, steps }, abort);
  };
  // The time of a past entry is known only once its overview has arrived.
  return useFetched(isMoving.value ? null : 'history', { type, ms }, { reader, pauseMs: SLOW_PAUSE_MS });
}

interface Series {
  readonly name: string;
  readonly values: readonly number[];
}

function seriesOf(
  { completed, failed, calls, rejected }: TypeHistory,
  isActor: boolean,
): Record<'good' | 'bad', Series> {
  if (!isActor)
    return { good: { name: 'completed', values: completed }, bad: { name: 'failed', values: failed } };
  const returned = calls.map((all, step) => all - (rejected[step] ?? 0));
  return { good: { name: 'returned', values: returned }, bad: { name: 'rejected', values: rejected } };
}

export function TypeChart({
  history,
  isActor,
}: {
  readonly history: Fetched<Answer>;
  readonly isActor: boolean;
}) {
  const { data, problem } = history;
  const [box, { width }] = useSize<HTMLDivElement>();
  const title = isActor ? 'Calls over time' : 'Tasks over time';
  const series = data?.of_type && seriesOf(data.of_type, isActor);
  return (
    <section aria-label={title}>
      <header>
        <h2>{title}</h2>
        <p class="dim">
          {series &&
            Object.entries(series).map(([kind, { name, values }]) => (
              <span key={kind} class={`series ${kind}-bar`}>
                {count(sumOf(values, (each) => each))} {name}{' '}
              </span>
            ))}
          {problem ?? (data && noteOf(data))}
        </p>
        <select
          class="button choice"
          aria-label="Period"
          value={chosenPeriod().value}
          onChange={({ currentTarget }) =>
            go({ filter: { ...route.value.filter, period: currentTarget.value } }, false)
          }
        >
          {periods.map(({ value, name }) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
      </header>
      <div class="over-time" ref={box} style={{ height: HEIGHT }}>
        {data && series && width > 0 && <Bars history={data} {...series} width={width} />}
      </div>
    </section>
  );
}

function noteOf({ from, step_ms: stepMs, oldest, of_type: own }: Answer): string {
  if (own === undefined) return 'The fleet has too many types to count this one.';
  const begin = oldest !== null && oldest.sequence > 1 && oldest.at > from;
  return [
    ...own.deployments.slice(-DEPLOYMENTS_NAMED).map((each) => `${deploymentText(each)}.`),
    ...(time.value === 'past'
      ? [`Counted until ${clock(from + own.failed.length * stepMs, shownAt.value)}.`]
      : []),
    ...(begin ? [`The history begins at ${clock(oldest.at, shownAt.value)}.`] : []),
  ].join(' ');
}

function deploymentText({ version, previous_version: previous, at }: Deployment): string {
  const change = version > previous ? `Version ${version} deployed` : `Back on version ${version}`;
  return `${change} at ${clock(at, shownAt.value)}`;
}

function Bars(props: Record<'good' | 'bad', Series> & { readonly history: Answer; readonly width: number }) {
  const { history, good, bad, width } = props;
  const { from, step_ms: stepMs, of_type: own } = history;
  const steps = good.values.map((value, step) => ({
    at: from + step * stepMs,
    value,
    wrong: bad.values[step] ?? 0,
  }));
  const range = { from, to: from + steps.length * stepMs };
  const xOf = placeIn(range, { left: 0, right: width });
  const max = Math.max(1, ...steps.map(({ value, wrong }) => value + wrong));
  const heightOf = (value: number): number =>
    value === 0 ? 0 : Math.max(BAR_MIN, ((BOTTOM - TOP) * value) / max);
  const barWidth = Math.max(1, width / steps.length - 1.5);
  const deployments = own?.deployments ?? [];
  const scale = `${count(max)} in ${span(stepMs)}`;
  return (
    <svg class="drawing" width={width} height={HEIGHT} role="img" aria-label={`Bars of at most ${scale}`}>
      <line class="grid" x1={0} x2={width} y1={TOP} y2={TOP} />
      <line class="grid" x1={0} x2={width} y1={BOTTOM} y2={BOTTOM} />
      {ticksOf(range, Math.floor(width / TICK_WIDTH) + 1).map(({ at, text }) => (
        <text
          key={at}
          class="small"
          x={xOf(at)}
          y={HEIGHT - 4}
          text-anchor={xOf(at) < LABEL_WIDTH ? 'start' : 'middle'}
        >
          {text}
        </text>
      ))}
      {steps.map(({ at, value, wrong }) => {
        const [below, above] = [heightOf(wrong), heightOf(value)];
        return (
          below + above > 0 && (
            <g key={at}>
              <title>{`${minute(at)}: ${count(value)} ${good.name}, ${count(wrong)} ${bad.name}`}</title>
              <rect class="good-bar" x={xOf(at)} y={BOTTOM - below - above} width={barWidth} height={above} />
              <rect class="bad-bar" x={xOf(at)} y={BOTTOM - below} width={barWidth} height={below} />
            </g>
          )
        );
      })}
      <text class="small over" x={0} y={TOP + 13}>
        {scale}
      </text>
      {deployments.map((each, index) => {
        const [x, next] = [xOf(each.at), deployments[index + 1]];
        return (
          <g key={`${each.at} ${each.version}`}>
            <title>{deploymentText(each)}</title>
            <line class="term" x1={x} x2={x} y1={4} y2={BOTTOM} />
            {(next === undefined || xOf(next.at) - x >= LABEL_WIDTH) && (
              <text
                class="on over"
                x={x < LABEL_WIDTH ? x + 4 : x - 4}
                y={14}
                text-anchor={x < LABEL_WIDTH ? 'start' : 'end'}
              >
                v{each.version}
              </text>
            )}
          </g>
        );
      })}
    </svg>
  );
}
