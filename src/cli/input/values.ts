/** Parsers for command-line values, built on `src/lib/parse`. Each throws `INVALID`, naming the field and the allowed values. */
import { invalidField } from '../../domain/base/errors.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { parseDuration } from '../../lib/parse/duration.ts';
import { parseFraction } from '../../lib/parse/fraction.ts';
import { normalizeId } from '../../lib/parse/id.ts';
import { parseLocalTime, systemZone } from '../../lib/parse/local-time.ts';
import { parseList } from '../../lib/parse/list.ts';
import { parseInteger, type NumberRange } from '../../lib/parse/number.ts';
import { quoted } from '../../lib/parse/parsed.ts';
import { parseTimestamp } from '../../lib/parse/timestamp.ts';
import { parseName, type NameKind } from '../../lib/parse/name.ts';
import { isMessageGrant, MESSAGE_GRANT_FORM } from '../../lib/parse/message-grant.ts';

export type Parser<T> = (text: string) => T;

export function integer(field: string, range: NumberRange): Parser<number> {
  return (text) => parsedOrThrow(field, parseInteger(text, range));
}

/** A duration such as `5m`, or a number of milliseconds. */
export function milliseconds(field: string, range: NumberRange = { min: 1, max: YEAR_MS }): Parser<number> {
  return (text) => parsedOrThrow(field, parseDuration(text, range));
}

/** A point in time, as milliseconds since 1970. */
export function timestamp(field: string): Parser<number> {
  return (text) => parsedOrThrow(field, parseTimestamp(text));
}

/** Turns a time of day such as `18:36` into its latest occurrence on this machine. Other text is returned unchanged. */
export function withDate(field: string, given: string): string {
  if (!/^\s*((today|yesterday) +)?\d\d?:/i.test(given)) return given;
  const at = parsedOrThrow(field, parseLocalTime(given, { now: Date.now(), zone: systemZone() }));
  return new Date(at).toISOString();
}

export function fraction(field: string): Parser<number> {
  return (text) => parsedOrThrow(field, parseFraction(text));
}

/** The id of a task or proposal, in any letter case. */
export function recordId(field: string): Parser<string> {
  return (given) => text(field, { min: 1, max: 63 })(normalizeId(given));
}

export function messageGrant(field: string): Parser<string> {
  return (given) => {
    if (isMessageGrant(given.trim())) return given.trim();
    throw invalidField(field, `must be ${MESSAGE_GRANT_FORM}`);
  };
}

export function name(field: string, kind: NameKind = 'id'): Parser<string> {
  return (text) => parsedOrThrow(field, parseName(kind, text.trim()));
}

/** The error omits the value, which may be a secret. */
export function text(field: string, limits: { readonly min?: number; readonly max: number }): Parser<string> {
  const { min = 0, max } = limits;
  return (value) => {
    if (value.length < min || value.length > max)
      throw invalidField(field, `must have ${min} to ${max} characters`);
    return value;
  };
}

/** Ignores letter case. */
export function oneOf<const T extends string>(field: string, allowed: readonly T[]): Parser<T> {
  return withChoices(allowed, (text) => {
    const found = allowed.find((each) => each.toLowerCase() === text.trim().toLowerCase());
    if (found === undefined)
      throw invalidField(field, `must be one of ${allowed.join(', ')}, not ${quoted(text)}`);
    return found;
  });
}

const choices = new WeakMap<object, readonly string[]>();

/** Records a parser's allowed values for shell completion. */
export function withChoices<T extends object>(words: readonly string[] | undefined, parser: T): T {
  if (words !== undefined) choices.set(parser, words);
  return parser;
}

/** A parser's allowed values, if it has a fixed set. */
export function choicesOf(parser: object | undefined): readonly string[] | undefined {
  return parser === undefined ? undefined : choices.get(parser);
}

type Accumulator<T> = (text: string, before?: readonly T[]) => readonly T[];

/** For an option that may be repeated, and takes a comma-separated list each time. */
export function list<T>(parse: Parser<T>): Accumulator<T> {
  return withChoices(choicesOf(parse), (text: string, before: readonly T[] = []) => {
    const items = parseList(text);
    // The item's parser explains an empty or malformed list, since it knows the field.
    return [
      ...before,
      ...(items.ok && items.value.length > 0 ? items.value : [text]).map((item) => parse(item)),
    ];
  });
}

/** For an option that may be repeated, and whose value may contain commas. */
export function repeated<T>(parse: Parser<T>): Accumulator<T> {
  return (text, before = []) => [...before, parse(text)];
}

/** Splits `key=value` at the first equals sign. */
export function pair(field: string, text: string): readonly [key: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1 || at === text.length - 1) throw invalidField(field, `must be key=value, not ${quoted(text)}`);
  return [text.slice(0, at).trim(), text.slice(at + 1)];
}

export function codeOf(error: unknown): string {
  if (error instanceof Error && 'code' in error && typeof error.code === 'string') return error.code;
  return oneLine(errorMessage(error));
}

export function oneLine(message: string): string {
  return message.replaceAll(/\s+/g, ' ').trim();
}
