/** Parses and formats times as people type and read them, in a named time zone. */
import { DAY_MS } from '../duration.ts';
import { accept, mustBe, refuse, type Parsed } from './parsed.ts';
import { parseTimeBound } from './time-bound.ts';
import { parseTimestamp } from './timestamp.ts';
import { abbreviationProblem } from './zone-abbreviations.ts';

export const LOCAL_TIME_SYNTAX =
  '18:36, yesterday 18:36, 2026-03-01 18:36, a time with an offset, or 1h (ago)';

export interface LocalNow {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** An IANA name. */
  readonly zone: string;
}

const dateAndTime = {
  year: 'numeric',
  month: '2-digit',
  day: '2-digit',
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
} as const;
const timeOfDay =
  /^(?:(today|yesterday|\d{4}-\d\d-\d\d)[T ] *)?(\d\d?):(\d\d(?::\d\d(?:\.\d+)?)?) ?(am|pm)? ?(Z|UTC|GMT|[+-](?:[01]\d|2[0-3]):[0-5]\d)?$/i;

/** Returns the canonical name. */
export function parseZone(text: string): Parsed<string> {
  const ambiguity = abbreviationProblem(text.trim());
  if (ambiguity !== null) return refuse(ambiguity);
  try {
    return accept(new Intl.DateTimeFormat('en', { timeZone: text.trim() }).resolvedOptions().timeZone);
  } catch {
    return mustBe('a time zone like Europe/Berlin or UTC', text);
  }
}

export function systemZone(): string {
  // With an invalid TZ, the zone is missing or unusable.
  const options: Partial<Intl.ResolvedDateTimeFormatOptions> = new Intl.DateTimeFormat().resolvedOptions();
  const zone = parseZone(options.timeZone ?? 'UTC');
  return zone.ok ? zone.value : 'UTC';
}

/** Milliseconds since 1970. A time without a day is its latest occurrence, and one without an offset is in the zone. */
export function parseLocalTime(given: string, { now, zone }: LocalNow): Parsed<number> {
  const text = given.trim();
  const match = timeOfDay.exec(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text} 00:00` : text);
  if (match === null) {
    const parsed = parseTimeBound(text, now);
    return parsed.ok || /^\d{4}-/.test(text) ? parsed : mustBe(`like ${LOCAL_TIME_SYNTAX}`, text);
  }
  const [, day, hour = '', rest = '', half, offset] = match;
  const offsetAt = offset === undefined ? offsetsOf(zone) : () => offsetIn(`GMT${offset}`);
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  const dateOf = (daysAgo: number): string =>
    localTimeText(now + offsetAt(now) - daysAgo * DAY_MS, 'UTC').slice(0, 10);
  const date = day !== undefined && /^\d/.test(day) ? day : dateOf(/^y/i.test(day ?? '') ? 1 : 0);
  const wall = parseTimestamp(`${date} ${hours}:${rest}`);
  if (!wall.ok || (half !== undefined && Number(hour) > 12)) return mustBe('a time that exists', text);
  const at = instantOf(wall.value, offsetAt);
  return accept(day === undefined && at > now ? instantOf(wall.value - DAY_MS, offsetAt) : at);
}

/** `2026-03-01 18:36:05+01:00`, which every parser of times reads as the same instant. */
export function localTimeText(at: number, timeZone: string): string {
  const format = new Intl.DateTimeFormat('en', { ...dateAndTime, timeZone, timeZoneName: 'longOffset' });
  const parts = format.formatToParts(at);
  const of = (...types: readonly string[]): string[] =>
    types.map((type) => parts.find((part) => part.type === type)?.value ?? '');
  const offset = of('timeZoneName')
    .join('')
    .replace(/^GMT(\+00:00)?/, '');
  return `${of('year', 'month', 'day').join('-')} ${of('hour', 'minute', 'second').join(':')}${offset === '' ? 'Z' : offset}`;
}

/** Whether the text is a date, or a date and a time, without an offset. */
export function lacksOffset(text: string): boolean {
  return /^\d{4}-\d\d-\d\d(?:[T ] *[\d:.,]+ ?(?:am|pm)?)?$/i.test(text.trim());
}

/** `UTC`, `UTC+1`, `UTC-3:30` */
export function offsetText(at: number, zone: string): string {
  const minutes = Math.round(offsetsOf(zone)(at) / 60_000);
  const [hours, rest] = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60];
  return minutes === 0 ? 'UTC' : `UTC${minutes < 0 ? '-' : '+'}${hours}${rest === 0 ? '' : `:${rest}`}`;
}

/** `Europe/Berlin (UTC+1)`, or `UTC` */
export function zoneText(at: number, zone: string): string {
  return zone === 'UTC' ? zone : `${zone} (${offsetText(at, zone)})`;
}

/** The instant at which the zone's clocks show `wall`. The second step corrects for a change of offset in between. */
function instantOf(wall: number, offsetAt: (at: number) => number): number {
  return wall - offsetAt(wall - offsetAt(wall));
}

/** Returns the zone's offset from UTC at an instant, in milliseconds. Throws for an unknown zone. */
export function offsetsOf(timeZone: string): (at: number) => number {
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  return (at) => offsetIn(format.format(at));
}

/** Milliseconds of the `GMT+01:00` in a text, or 0. */
function offsetIn(text: string): number {
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(text) ?? [];
  return (sign === '-' ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
}
