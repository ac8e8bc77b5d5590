/**
 * Parses points in time, with the same result on every machine. The language's own parser does not fit: it uses the machine's
 * time zone, and turns 30 February into 2 March.
 */
import { DAY_MS } from '../duration.ts';
import { accept, mustBe, quoted, refuse, type Parsed, type ParseFailure } from './parsed.ts';

export const TIMESTAMP_SYNTAX =
  '2026-03-01T12:00:00Z (UTC if it has no offset), or seconds or milliseconds since 1970';

const iso8601 =
  /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?(?:Z|UTC|GMT|([+-])(\d\d)(?::?(\d\d))?))?)?$/i;
/** Numbers in this range are seconds (the years 2001 to 5138). As milliseconds they would lie before March 1973. */
const SECONDS_MIN = 1e9;
const SECONDS_END = 1e11;
/** From 1 March of the year 0. */
const DAYS_TO_1970 = 719_468;

/** Returns milliseconds since 1970 for an ISO 8601 date or time, which is UTC unless it has an offset, or for a Unix time. */
export function parseTimestamp(given: string): Parsed<number> {
  const text = given.trim();
  if (/^\d{1,15}$|^\d{10}\.\d+$/.test(text)) return fromUnixTime(text);
  const match = iso8601.exec(text);
  if (match === null) return notTimestamp(text, hintFor(text));
  const part = (index: number): number => Number(match[index] ?? 0);
  const [year, month, day, hour, minute, second] = [part(1), part(2), part(3), part(4), part(5), part(6)];
  const ms = millisecondsOf(match[7]);
  if (year === 0) return impossible(text, 'there is no year 0');
  if (month < 1 || month > 12) return impossible(text, `there is no month ${month}`);
  const days = daysBefore(year, month + 1) - daysBefore(year, month);
  if (day < 1 || day > days) return impossible(text, `that month has ${days} days`);
  const isEndOfDay = hour === 24 && minute + second + ms === 0;
  if ((hour > 23 && !isEndOfDay) || minute > 59 || second > 59)
    return impossible(text, 'there is no such time of day');
  if (part(9) > 23 || part(10) > 59) return impossible(text, 'there is no such offset');
  const offset = (match[8] === '-' ? -1 : 1) * (part(9) * 60 + part(10));
  const midnight = (daysBefore(year, month) + day - 1) * DAY_MS;
  return accept(midnight + ((hour * 60 + minute - offset) * 60 + second) * 1_000 + ms);
}

/** Days from 1970 to the first of the month, which may be 13. Years are counted from March, so that a leap day comes last. */
function daysBefore(year: number, month: number): number {
  const years = month < 3 ? year - 1 : year;
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  // From March on, every five months have 153 days.
  const sinceMarch = Math.floor((153 * ((month + 9) % 12) + 2) / 5);
  return 365 * years + leapDays + sinceMarch - DAYS_TO_1970;
}

function fromUnixTime(text: string): Parsed<number> {
  if (/^20\d\d(?:0[1-9]|1[0-2])[0-3]\d(?:\d{4}|\d{6})?$/.test(text))
    return refuse(
      `is ambiguous: ${quoted(text)} can be a date or a Unix time; write it like 2026-03-01T12:00:00Z`,
    );
  const [whole, decimals] = text.split('.');
  const count = Number(whole);
  const isSeconds = decimals !== undefined || (count >= SECONDS_MIN && count < SECONDS_END);
  return accept(isSeconds ? count * 1_000 + millisecondsOf(decimals) : count);
}

function millisecondsOf(decimals = ''): number {
  return Number(decimals.slice(0, 3).padEnd(3, '0'));
}

function hintFor(text: string): string | undefined {
  if (/:\d\d(?:\.\d+)? \d\d(?::?\d\d)?$/.test(text))
    return 'the offset has no sign; in a URL, "+" means a space, so write it as %2B';
  if (/^\d\d?[./-]\d\d?[./-]\d{2,4}\b/.test(text)) return 'the order of day and month is ambiguous';
  if (/^\d{16,}$/.test(text)) return 'microseconds and nanoseconds are not supported';
  return /\d [A-Z]{3,5}$/.test(text) ? 'write the time zone as an offset, like +01:00' : undefined;
}

function notTimestamp(text: string, hint: string | undefined): ParseFailure {
  return mustBe('a time like 2026-03-01T12:00:00Z, or seconds or milliseconds since 1970', text, hint);
}

function impossible(text: string, cause: string): ParseFailure {
  return mustBe('a time that exists', text, cause);
}
