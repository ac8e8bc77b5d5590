/** Renders the fleet overview as terminal lines of a given width and height. */
import { timeOfDayText } from '../output/time-of-day.ts';
import { duration } from '../../lib/duration.ts';
import type { LineView } from '../../wire/views/history.ts';
import type { OverviewView } from '../../wire/views/overview.ts';
import {
  clipped,
  colors,
  columnsOf,
  compose,
  padded,
  rendered,
  type Paint,
  type Printable,
} from '../output/styled.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import { pauseNote } from '../output/pause-note.ts';
import { wrapped } from '../output/width.ts';
import type { Rates } from './rates.ts';

export interface Frame {
  readonly overview: OverviewView;
  readonly rates: Rates;
  readonly width: number;
  readonly height: number;
}

type Tone = LineView['tone'];

/** Width of the first column, which has names of task types and agents. */
const NAME_WIDTH = 22;
const NUMBER_WIDTH = 11;
const SLOTS_WIDTH = 12;
/** Width reserved for a chart's label and current value. */
const CHART_MARGIN = 28;
const REASON_ROWS_MAX = 4;
const INDENT = '    ';
const paints: Readonly<Record<Tone, Paint>> = {
  plain: colors.plain,
  good: colors.plain,
  warn: colors.yellow,
  bad: colors.red,
};

/** The most important sections come first, and lines that do not fit are cut from the bottom. */
export function linesOf(frame: Frame): Printable[] {
  const { overview, rates, width, height } = frame;
  const fit = (text: string, paint: Paint = colors.plain): Printable => paint(clipped(text.trimEnd(), width));
  // Reasons and remedies are wrapped instead of clipped: their end often holds the command to run.
  const wrap = (text: string, paint: Paint = colors.plain): Printable[] => {
    const whole = clipped(withFleetOption(text, overview.status.fleet), REASON_ROWS_MAX * width);
    const [first = '', ...rest] = wrapped(whole, width - INDENT.length);
    return [first, ...rest.map((row) => INDENT + row)].map(paint);
  };
  const parts: Printable[][] = [
    [
      ...headOf(overview, width),
      ...overview.reasons.flatMap((each) => [
        ...wrap(reasonOf(each, overview.at), paints[each.tone]),
        ...(each.remedy === undefined ? [] : wrap(`  To fix: ${each.remedy}`)),
      ]),
    ],
    chartsOf(rates, width),
    [
      fit(
        `${cell('Tasks', NAME_WIDTH)}${['waiting', 'running', 'per minute'].map(number).join('')}`,
        colors.bold,
      ),
      ...worksOf(overview, fit),
    ],
    [fit('Agents', colors.bold), ...agentsOf(overview, fit)],
    ...(overview.votes.length === 0 ? [] : [[fit('Votes', colors.bold), ...votesOf(overview, fit)]]),
    [fit('Recent events', colors.bold), ...overview.news.map((each) => fit(newsOf(each), paints[each.tone]))],
  ];
  return parts.flatMap((part, index) => (index === 0 ? part : ['', ...part])).slice(0, height);
}

function headOf({ status, leader, at }: OverviewView, width: number): Printable[] {
  const tone = { healthy: colors.green, degraded: colors.yellow, unhealthy: colors.red }[status.health];
  const who =
    leader === null
      ? 'no leader yet'
      : leader.isThere
        ? `${leader.id} leads, term ${status.term}, for ${duration(at - leader.since)}`
        : `no leader for ${duration(at - leader.since)}`;
  const left = compose`${colors.bold(status.fleet)}  ${tone(status.health)}${pauseNote(status)}`;
  const space = width - columnsOf(left);
  return who.length + 2 <= space ? [compose`${left}${who.padStart(space)}`] : [left, ...wrapped(who, width)];
}

function reasonOf({ text, detail, since, glyph }: OverviewView['reasons'][number], at: number): string {
  const word = glyph === 'suspect' ? 'no heartbeat for' : 'for';
  const parts = [
    ...(since === null ? [] : [`${word} ${duration(at - since)}`]),
    ...(detail === null ? [] : [detail]),
  ];
  return parts.length === 0 ? text : `${text}: ${parts.join('; ')}`;
}

function chartsOf({ completed, failed, waiting, running }: Rates, width: number): string[] {
  const charts = [
    ['completed per minute', completed],
    ['failed per minute', failed],
    ['waiting tasks', waiting],
    ['running tasks', running],
  ] as const;
  return charts.map(([name, values]) => {
    const line = sparkline(values.slice(-Math.max(1, width - CHART_MARGIN)));
    return `${cell(name, NAME_WIDTH)}${line} ${values.at(-1) ?? 0}`;
  });
}

type Fit = (text: string, paint?: Paint) => Printable;

function worksOf({ work }: OverviewView, fit: Fit): Printable[] {
  return work.map((row) => {
    const { type, types, pending, held, suspended, running, perMinute, failed, completed, state, why } = row;
    const name = type ?? `${types} more types`;
    const figures = [pending + held, running, perMinute].map(number).join('');
    const paint = state === 'stuck' || failed > completed ? colors.red : colors.plain;
    const notes = [
      ...(failed === 0 ? [] : [`${failed} of ${failed + completed} failed`]),
      ...(state === 'flows' ? [] : [why]),
      ...(suspended === undefined ? [] : [`${suspended} suspended`]),
    ];
    return fit(`${cell(name, NAME_WIDTH)}${figures}  ${notes.join('; ')}`, paint);
  });
}

function agentsOf({ members, kinds, troubled }: OverviewView, fit: Fit): Printable[] {
  const each = members.map(({ id, slots, running, note, state }) => {
    const paint = state === 'dead' ? colors.red : state === 'suspect' ? colors.yellow : colors.plain;
    return fit(`${cell(id, NAME_WIDTH)}${cell(slotsOf(running, slots), SLOTS_WIDTH)} ${note}`, paint);
  });
  const hasFault = troubled.map(({ text, detail, state }) => {
    const paint = state === 'dead' ? colors.red : colors.yellow;
    return fit([text, state, ...(detail === null ? [] : [detail])].join(', '), paint);
  });
  const byKind = kinds.map(({ name, kinds: more, agents, running, slots }) =>
    fit(
      `${cell(name ?? `${more} more kinds`, NAME_WIDTH)}${number(agents)}  ${running} of ${slots} slots in use`,
    ),
  );
  return [...each, ...hasFault, ...byKind];
}

/** One square per slot, or a count if they do not fit. */
function slotsOf(running: number, slots: number): string {
  if (Math.max(running, slots) >= SLOTS_WIDTH) return `${running} of ${slots}`;
  return '■'.repeat(running) + '□'.repeat(Math.max(0, slots - running));
}

function votesOf({ votes, at }: OverviewView, fit: Fit): Printable[] {
  return votes.map(({ id, type, description, tally, deadlineAt }) => {
    const { approve, reject } = tally;
    const left = duration(Math.max(0, deadlineAt - at));
    return fit(
      `${id} ${left} left, ${approve.count} approve, ${reject.count} reject: ${description === '' ? type : description}`,
    );
  });
}

function newsOf({ at, text, detail }: OverviewView['news'][number]): string {
  const time = timeOfDayText(at);
  return `${time} ${text}${detail === null ? '' : `: ${detail}`}`;
}

function number(value: number | string): string {
  return String(value).padStart(NUMBER_WIDTH);
}

function cell(text: string, width: number): string {
  return rendered(padded(clipped(text, width - 1), width), false);
}

/** A chart that is one line high: a bar for each value, from 0 to the largest of them. */
const bars = Array.from('▁▂▃▄▅▆▇█');

export function sparkline(values: readonly number[]): string {
  const top = Math.max(1, ...values);
  return values.map((value) => bars[Math.round((Math.max(0, value) / top) * (bars.length - 1))]).join('');
}
