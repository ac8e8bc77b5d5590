/**
 * Types of configuration values. One definition parses the text of options, variables and the file, describes the allowed values,
 * and gives editors a JSON Schema.
 */
import { invalidField } from '../../domain/base/errors.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { isOrigin } from '../../http/access/origin.ts';
import { isPublicUrl, PUBLIC_URL_ALLOWED } from '../../http/access/public-url.ts';
import { scopes } from '../../http/access/tokens.ts';
import { parseBoolean } from '../../lib/parse/boolean.ts';
import { exactByteSize, parseByteSize } from '../../lib/parse/byte-size.ts';
import { exactDuration, parseDuration, type DurationOptions } from '../../lib/parse/duration.ts';
import { parseFraction } from '../../lib/parse/fraction.ts';
import { parseList } from '../../lib/parse/list.ts';
import {
  parseInteger,
  parseNumber,
  rangeText,
  type NumberOptions,
  type NumberRange,
} from '../../lib/parse/number.ts';
import { quoted, type Parsed } from '../../lib/parse/parsed.ts';
import { SERVERS_ALLOWED, splitAddresses } from '../../nats/connection/server-urls.ts';
import { list, name, oneOf, pair, text, withChoices, type Parser } from '../input/values.ts';
import { ID_PATTERN, nameRules, TYPE_PATTERN } from '../../lib/parse/name.ts';

export interface ValueShape<T> {
  /** Completes the sentence "must be …". */
  readonly allowed: string;
  /** JSON Schema of the value in a file. */
  readonly schema: object;
  /** Parses the text of a variable, or a scalar in the file. */
  readonly parse: (field: string) => (text: string) => T;
  /** Parses an option, given the result of its earlier occurrences. Default: `parse`. */
  readonly parseOption?: (field: string) => (text: string, before: T | undefined) => T;
  /** Parses a list in the file. Default: a list is refused. */
  readonly fromList?: (field: string, items: readonly string[]) => T;
  /** Parses a map in the file. Default: a map is refused. */
  readonly fromMap?: (field: string, entries: readonly Entry[]) => T;
  /** A value of the map may be a list, which `fromMap` gets joined by commas. */
  readonly hasListValues?: boolean;
  /** The value is a path. In a file, `~` is expanded and a relative path starts at the file's folder. */
  readonly isPath?: boolean;
}

type Entry = readonly [key: string, value: string];

export const nameText: ValueShape<string> = {
  allowed: nameRules.id.allowed,
  schema: { type: 'string', pattern: ID_PATTERN },
  parse: (field) => name(field),
};

export const typeName: ValueShape<string> = {
  allowed: nameRules.type.allowed,
  schema: { type: 'string', pattern: TYPE_PATTERN },
  parse: (field) => name(field, 'type'),
};

/** In the schema, a string stands for a quoted number or one with a unit. */
function numeric(
  allowed: string,
  { min, above, max }: NumberRange,
  parse: (text: string) => Parsed<number>,
): ValueShape<number> {
  return {
    allowed,
    schema: {
      type: ['number', 'string'],
      minimum: min,
      exclusiveMinimum: above,
      maximum: max,
      pattern: '\\d',
    },
    parse: (field) => (given) => parsedOrThrow(field, parse(given)),
  };
}

export function whole(range: NumberRange): ValueShape<number> {
  const shape = numeric(`an integer${rangeText(range)}`, range, (given) => parseInteger(given, range));
  return { ...shape, schema: { ...shape.schema, type: ['integer', 'string'] } };
}

export function decimal(range: NumberOptions): ValueShape<number> {
  return numeric(`a number${rangeText(range)}`, range, (given) => parseNumber(given, range));
}

export function duration(range: DurationOptions): ValueShape<number> {
  return numeric(`a duration${rangeText(range, exactDuration)}`, range, (given) =>
    parseDuration(given, range),
  );
}

export function byteSize(range: NumberRange): ValueShape<number> {
  return numeric(`a size${rangeText(range, exactByteSize)}`, range, (given) => parseByteSize(given, range));
}

export const share = numeric('a fraction above 0 and at most 1', { above: 0, max: 1 }, parseFraction);

export const flag: ValueShape<boolean> = {
  allowed: 'true or false',
  schema: { type: 'boolean' },
  parse: (field) => (given) => parsedOrThrow(field, parseBoolean(given)),
};

/** A flag whose value is 1 or 0, as settings keep it. */
export const onOrOff: ValueShape<number> = {
  allowed: flag.allowed,
  schema: { enum: [true, false, 1, 0] },
  parse: (field) => (given) => Number(flag.parse(field)(given)),
};

/** A string of 1 to `max` characters. */
export function words(max: number): ValueShape<string> {
  return {
    allowed: `1 to ${max} characters`,
    schema: { type: 'string', minLength: 1, maxLength: max },
    parse: (field) => text(field, { min: 1, max }),
  };
}

export const path: ValueShape<string> = { ...words(4_096), allowed: 'a path', isPath: true };

export function choice<const T extends string | number>(options: readonly T[]): ValueShape<T> {
  const texts = options.map(String);
  return {
    allowed: `one of ${texts.join(', ')}`,
    schema: { enum: options },
    parse: (field) => {
      const parse = oneOf(field, texts);
      return withChoices(texts, (given: string) => options[texts.indexOf(parse(given))] as T);
    },
  };
}

/** A list: comma-separated, a repeated option, or a list in the file. */
export function many(item: ValueShape<string>, plural: string): ValueShape<readonly string[]> {
  const fromList = (field: string, items: readonly string[]): readonly string[] =>
    items.map(item.parse(field));
  return {
    allowed: `a list of ${plural}`,
    schema: { type: ['array', 'string'], items: item.schema },
    parse: (field) => (given) => fromList(field, parsedOrThrow(field, parseList(given))),
    parseOption: (field) => list(item.parse(field)),
    fromList,
  };
}

type Texts = Readonly<Record<string, string>>;

interface MapKind {
  readonly allowed: string;
  readonly keyPattern: string;
  readonly parseKey: (field: string) => Parser<string>;
  /** Splits a variable into its pairs. */
  readonly split: (text: string) => readonly string[];
  /** Default: any text. */
  readonly parseValue?: (field: string, text: string) => string;
}

/** `key=value` pairs: comma-separated in a variable, a repeated option, or a map in the file. */
function map({ allowed, keyPattern, parseKey, split, parseValue }: MapKind): ValueShape<Texts> {
  const fromMap = (field: string, entries: readonly Entry[]): Texts =>
    Object.fromEntries(
      entries.map(([key, value]) => {
        if (value === '') throw invalidField(field, `has no value for ${quoted(key)}`);
        return [parseKey(field)(key), parseValue?.(field, value) ?? value];
      }),
    );
  const fromList = (field: string, pairs: readonly string[]): Texts =>
    fromMap(
      field,
      pairs.map((each) => pair(field, each.trim())),
    );
  const values = { type: ['string', 'number', 'boolean'], minLength: 1 };
  return {
    allowed,
    schema: { type: 'object', patternProperties: { [keyPattern]: values }, additionalProperties: false },
    parse: (field) => (given) => fromList(field, split(given)),
    parseOption: (field) => (given, before) => ({ ...before, ...fromMap(field, [pair(field, given)]) }),
    fromList,
    fromMap,
  };
}

export const labels = map({
  allowed: 'a map of names to strings',
  keyPattern: TYPE_PATTERN,
  parseKey: (field) => name(field, 'type'),
  split: splitPairs,
});

export const typeVersions = map({
  allowed: 'a map of task types to versions',
  keyPattern: TYPE_PATTERN,
  parseKey: (field) => name(field, 'type'),
  split: splitPairs,
});

export const programs = map({
  allowed: 'a map of task types to programs',
  keyPattern: `^\\*$|${TYPE_PATTERN}`,
  parseKey: (field) => (type) => (type === '*' ? type : name(field, 'type')(type)),
  split: splitPrograms,
});

export const scopeList = many(choice<string>(scopes), 'scopes');

/** The scopes of each name are joined by commas. */
export const scopeTable = (of: 'groups' | 'people'): ValueShape<Texts> => ({
  ...map({
    allowed: `a map of ${of} to lists of scopes`,
    keyPattern: '',
    parseKey: (field) => text(field, { min: 1, max: 1_024 }),
    // A name may contain spaces.
    split: (given) => given.split(/[,\n](?=[^,\n=]+=)/),
    parseValue: (field, given) => scopeList.parse(field)(given).join(),
  }),
  schema: { type: 'object', additionalProperties: scopeList.schema },
  hasListValues: true,
});

function url(allowed: string, pattern: string, isValid: (text: string) => boolean): ValueShape<string> {
  return {
    allowed,
    schema: { type: 'string', pattern },
    parse: (field) => (given) => {
      if (!isValid(given.trim())) throw invalidField(field, `must be ${allowed}, not ${quoted(given)}`);
      return given.trim();
    },
  };
}

export const origin = url('like https://ops.example.org', '^https?://[^/@?#]+$', isOrigin);
export const publicUrl = url(PUBLIC_URL_ALLOWED, '^https?://[^/@?#]+(/[A-Za-z0-9_.~-]+)*/?$', isPublicUrl);

export const servers: ValueShape<readonly string[]> = {
  allowed: SERVERS_ALLOWED,
  schema: { type: ['string', 'array'], minLength: 1, minItems: 1, items: { type: 'string', minLength: 1 } },
  parse: (field) => (given) => splitAddresses(field, given),
  // YAML splits an unquoted password at its comma inside `[ ]`.
  fromList: splitAddresses,
};

/** Splits the `key=value` pairs of a variable. A comma separates pairs only where a key follows it. */
const leadingKey = /^\s*[^\s,='"]+=/;

function splitPairs(text: string): readonly string[] {
  return text.replace(/,\s*$/, '').split(/[,\n](?=\s*[^\s,=]+\s*=)/);
}

/**
 * For `type=program arguments`, where an argument such as `a=1,b=2` can look like the next pair. Where both readings are
 * plausible, the comma starts a type.
 */
function splitPrograms(text: string): readonly string[] {
  const pairs: string[] = [];
  let start = 0;
  for (const { 0: token, index } of text.matchAll(/'[^']*'|"(?:\\.|[^"\\])*"|\\.|[,\n]/gs)) {
    const rest = text.slice(index + 1);
    if ((token !== ',' && token !== '\n') || !leadingKey.test(rest)) continue;
    if (token === ',' && isInsideArgument(text.slice(start, index), rest)) continue;
    pairs.push(text.slice(start, index));
    start = index + 1;
  }
  return [...pairs, text.slice(start)];
}

function isInsideArgument(before: string, after: string): boolean {
  const [, ...args] = before.trimStart().split(/\s+/);
  const [nextKey = ''] = after.split('=', 1);
  const program = after.slice(nextKey.length + 1);
  if (args.length === 0 || /^\s/.test(after) || /^["']?\.{0,2}\//.test(program)) return false;
  // No program is named by a number.
  return /^-?[\d.]*(?:[\s,]|$)/.test(program);
}
