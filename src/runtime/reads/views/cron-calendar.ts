/**
 * The `Calendar` of cron schedules. `croner` parses the expression and finds the matching days, without a time zone. This file
 * converts their local times to instants, because daylight saving has rules of its own:
 *
 * - If the minute or hour field starts with `*`, the schedule ticks whenever the local clock matches.
 * - Otherwise a skipped local time ticks once, at the jump, and a repeated one ticks the first time.
 */
import { Cron as Croner, CronPattern } from 'croner';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../lib/duration.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { offsetsOf } from '../../../lib/parse/local-time.ts';
import type { FieldProblem } from '../../../domain/base/errors.ts';
import type { Calendar } from '../../../domain/schedules/calendar.ts';
import { SCHEDULES_MAX } from '../../../domain/schedules/schedule.ts';
import type { Cron } from '../../../domain/base/schedule-time.ts';

/** No zone is further from UTC. */
const OFFSET_MS_MAX = 16 * HOUR_MS;
/** Matching days without a tick after which a search gives up. */
const EMPTY_DAYS_MAX = 400;
/** Accept `5/15`, as most cron programs do. */
const syntax = { sloppyRanges: true };

interface Expression {
  /** The matching minutes of a local day, in milliseconds, ascending. */
  readonly times: readonly number[];
  /** The ticks within each of those minutes, in milliseconds, ascending. */
  readonly seconds: readonly number[];
  readonly days: Croner;
  readonly followsClock: boolean;
}

/** Local time minus UTC at an instant. */
type Zone = (at: number) => number;

export const cronCalendar: Calendar = {
  problemsOf: ({ cron, timezone }) => [expressionOf(cron), zoneOf(timezone)].filter(isProblem),
  next(cron, after) {
    const seconds = secondsOf(cron);
    const lastSecond = seconds.at(-1) ?? 0;
    let days = 0;
    for (const minutes of daysFrom(cron, after)) {
      const minute = minutes.find((at) => at + lastSecond > after);
      if (minute !== undefined) return minute + (seconds.find((ms) => minute + ms > after) ?? 0);
      if (++days > EMPTY_DAYS_MAX) break;
    }
    return null;
  },
  span(cron, after, until) {
    const seconds = secondsOf(cron);
    const lastSecond = seconds.at(-1) ?? 0;
    let [count, lastAt] = [0, after];
    for (const minutes of daysFrom(cron, after, until)) {
      for (const at of minutes) {
        if (at + lastSecond <= lastAt || at > until) continue;
        const isWhole = at > lastAt && at + lastSecond <= until;
        const due = isWhole ? seconds : within(seconds, lastAt - at, until - at);
        count += due.length;
        if (due.length > 0) lastAt = at + (due.at(-1) ?? 0);
      }
    }
    return { count, lastAt };
  },
};

function secondsOf({ cron }: Cron): readonly number[] {
  const expression = expressionOf(cron);
  return isProblem(expression) ? [] : expression.seconds;
}

function within(values: readonly number[], after: number, until: number): number[] {
  return values.filter((value) => value > after && value <= until);
}

/** The matching minutes of each matching local day, from the day of `after` on. */
function* daysFrom({ cron, timezone }: Cron, after: number, until = Infinity): Iterable<readonly number[]> {
  const [expression, zone] = [expressionOf(cron), zoneOf(timezone)];
  if (isProblem(expression) || isProblem(zone)) return;
  let from = Math.floor((after + zone(after)) / DAY_MS) * DAY_MS;
  for (;;) {
    const midnight = expression.days.nextRun(new Date(from - MINUTE_MS))?.getTime();
    if (midnight === undefined || midnight - OFFSET_MS_MAX > until) return;
    yield ticksOn(midnight, expression, zone);
    from = midnight + DAY_MS;
  }
}

/** `midnight` is the start of a local day, written as if it were UTC. The result is ascending, and may have duplicates. */
function ticksOn(midnight: number, { times, followsClock }: Expression, zone: Zone): readonly number[] {
  const [start, end] = [midnight - OFFSET_MS_MAX, midnight + DAY_MS + OFFSET_MS_MAX];
  const [before, after] = [zone(start), zone(end)];
  if (before === after) return times.map((time) => midnight + time - before);
  const jumpAt = jumpBetween(zone, start, end);
  const ticks = times.flatMap((time) => {
    const [early, late] = [midnight + time - before, midnight + time - after];
    const occurrences = [...(early < jumpAt ? [early] : []), ...(late >= jumpAt ? [late] : [])];
    return followsClock ? occurrences : [occurrences[0] ?? jumpAt];
  });
  return ticks.sort((a, b) => a - b);
}

/** The first minute with the offset that `end` has. */
function jumpBetween(zone: Zone, start: number, end: number): number {
  const offset = zone(start);
  let [low, high] = [start, end];
  while (high - low > MINUTE_MS) {
    const middle = low + Math.floor((high - low) / MINUTE_MS / 2) * MINUTE_MS;
    if (zone(middle) === offset) low = middle;
    else high = middle;
  }
  return high;
}

const expressionOf = cached((cron): Expression | FieldProblem => {
  const fields = cron.split(' ').slice(-5);
  // A colon would make the library read the text as a date.
  if (cron.includes(':')) return { field: 'cron', message: 'is not a valid cron expression: it has a colon' };
  try {
    const { hour, minute, second } = new CronPattern(cron, undefined, syntax);
    const minutes = setIn(minute);
    return {
      times: setIn(hour).flatMap((h) => minutes.map((m) => h * HOUR_MS + m * MINUTE_MS)),
      seconds: setIn(second).map((s) => s * 1_000),
      days: new Croner(`0 0 ${fields.slice(2).join(' ')}`, { ...syntax, utcOffset: 0 }),
      followsClock: fields.slice(0, 2).some((field) => field.startsWith('*')),
    };
  } catch (error) {
    const reason = errorMessage(error).replace(/^CronPattern: /, '');
    return { field: 'cron', message: `is not a valid cron expression: ${reason}` };
  }
});

const zoneOf = cached((timeZone): Zone | FieldProblem => {
  // The first use of `Intl` loads its data.
  if (timeZone === 'UTC') return () => 0;
  try {
    return offsetsOf(timeZone);
  } catch {
    return {
      field: 'timezone',
      message: 'is not a known time zone: use an IANA name, such as Europe/Berlin',
    };
  }
});

/** The indexes of the flags that are set. */
function setIn(flags: readonly number[]): number[] {
  return flags.flatMap((flag, i) => (flag === 0 ? [] : [i]));
}

function isProblem(value: object): value is FieldProblem {
  return 'field' in value;
}

/** Bounded, because requests can name any number of expressions. */
function cached<T>(make: (text: string) => T): (text: string) => T {
  const cache = new Map<string, T>();
  return (text) => {
    if (cache.size > 2 * SCHEDULES_MAX) cache.clear();
    return cache.getOrInsertComputed(text, () => make(text));
  };
}
