/**
 * Types of configuration values. One definition parses text (options and variables), validates values in files by JSON Schema,
 * and describes the allowed values.
 */
import { invalidField } from '../../domain/model/errors.ts';
import { isOrigin } from '../../http/access/origin.ts';
import { isPublicUrl, PUBLIC_URL_ALLOWED } from '../../http/access/public-url.ts';
import { withoutLogin } from '../../nats/connection/server-urls.ts';
import {
  decimal,
  integer,
  list,
  name,
  oneOf,
  pairs,
  text,
  withChoices,
  type Parser,
} from '../input/values.ts';

export interface ValueShape<T> {
  /** Completes the sentence "must be …". */
  readonly allowed: string;
  /** JSON Schema of the value in a file. */
  readonly schema: object;
  /** Parses the text of a variable. */
  readonly parse: (field: string) => (text: string) => T;
  /** Parses an option, given the result of its earlier occurrences. Default: `parse`. */
  readonly parseOption?: (field: string) => (text: string, before: T | undefined) => T;
  /** Converts a file's value after schema validation. Default: unchanged. */
  readonly fromFile?: (value: unknown) => T;
  /** The value is a path. In a file, `~` is expanded and a relative path starts at the file's folder. */
  readonly isPath?: boolean;
}

const NAME_ALLOWED = '1–63 of A-Z a-z 0-9 _ -';
const NAME_PATTERN = '^[A-Za-z0-9_-]{1,63}$';

export const nameText: ValueShape<string> = {
  allowed: NAME_ALLOWED,
  schema: { type: 'string', pattern: NAME_PATTERN },
  parse: name,
};

export function whole(range: { readonly min: number; readonly max: number }): ValueShape<number> {
  const { min, max } = range;
  return {
    allowed: `an integer from ${min} to ${max}`,
    schema: { type: 'integer', minimum: min, maximum: max },
    parse: (field) => integer(field, range),
  };
}

export function fraction(
  allowed: string,
  bounds: { readonly minimum?: number; readonly exclusiveMinimum?: number; readonly maximum?: number },
): ValueShape<number> {
  const { minimum = -Infinity, exclusiveMinimum = -Infinity, maximum = Infinity } = bounds;
  const fits = (value: number): boolean => value >= minimum && value > exclusiveMinimum && value <= maximum;
  return { allowed, schema: { type: 'number', ...bounds }, parse: (field) => decimal(field, allowed, fits) };
}

export const flag: ValueShape<boolean> = {
  allowed: 'true or false',
  schema: { type: 'boolean' },
  parse: (field) => (given) => {
    if (given === 'true' || given === '1') return true;
    if (given === 'false' || given === '0') return false;
    throw invalidField(field, 'must be true or false');
  },
};

/** A text of 1 to `max` characters. */
export function words(max: number): ValueShape<string> {
  return {
    allowed: `a text of 1 to ${max} characters`,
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

/** A list: comma-separated in a variable, repeated as an option. */
export function many(item: ValueShape<string>, plural: string): ValueShape<readonly string[]> {
  return {
    allowed: `a list of ${plural}`,
    schema: { type: 'array', items: item.schema },
    parse: (field) => {
      const parse = item.parse(field);
      return (given) => given.split(',').map((each) => parse(each.trim()));
    },
    parseOption: (field) => list(item.parse(field)),
  };
}

type Texts = Readonly<Record<string, string>>;

/** `key=value`: in a variable separated by commas; as an option, repeated; in a file a map. */
export function map(
  parseKey: Parser<string>,
  of: { readonly pattern: string; readonly pair: string },
): ValueShape<Texts> {
  const values = { type: 'string', minLength: 1 };
  return {
    allowed: `a map of ${of.pair}`,
    schema: { type: 'object', patternProperties: { [of.pattern]: values }, additionalProperties: false },
    parse: (field) => {
      const add = pairs(field, parseKey);
      return (given) => given.split(',').reduce<Texts>((before, each) => add(each.trim(), before), {});
    },
    parseOption: (field) => pairs(field, parseKey),
  };
}

export const labels = map(name('label'), { pattern: NAME_PATTERN, pair: 'names to texts' });
export const programs = map((type) => (type === '*' ? type : name('run')(type)), {
  pattern: `^\\*$|${NAME_PATTERN}`,
  pair: 'task types to programs',
});

export const origin: ValueShape<string> = {
  allowed: 'like https://ops.example.org',
  schema: { type: 'string', pattern: '^https?://[^/@?#]+$' },
  parse: (field) => (given) => {
    if (!isOrigin(given)) throw invalidField(field, `must be like https://ops.example.org, not ${given}`);
    return given;
  },
};

export const publicUrl: ValueShape<string> = {
  allowed: PUBLIC_URL_ALLOWED,
  schema: { type: 'string', pattern: '^https?://[^/@?#]+(/[A-Za-z0-9_.~-]+)*/?$' },
  parse: (field) => (given) => {
    if (!isPublicUrl(given)) throw invalidField(field, `must be ${PUBLIC_URL_ALLOWED}, not ${given}`);
    return given;
  },
};

const SERVERS_ALLOWED = 'like nats://127.0.0.1:4222, several separated by commas';

export const servers: ValueShape<readonly string[]> = {
  allowed: SERVERS_ALLOWED,
  schema: { type: ['string', 'array'], minLength: 1, minItems: 1, items: { type: 'string', minLength: 1 } },
  parse: (field) => (given) => given.split(',').map((each) => serverOf(field, each.trim())),
  fromFile: (value) => {
    const given = Array.isArray(value) ? (value as string[]) : String(value).split(',');
    return given.map((each) => serverOf('servers', each.trim()));
  },
};

function serverOf(field: string, given: string): string {
  const url = given.includes('://') ? given : `nats://${given}`;
  if (given === '' || !URL.canParse(withoutLogin(url)) || !/^(nats|tls|ws|wss):/.test(url))
    throw invalidField(field, `must be ${SERVERS_ALLOWED}, not ${JSON.stringify(withoutLogin(given))}`);
  return given;
}

const unitsMs: Readonly<Record<string, number>> = {
  ...{ ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 },
};

/** A duration as the NATS command takes it (`5s`, `1m30s`, `500ms`), in milliseconds. */
export function durationMs(field: string): Parser<number> {
  return (given) => {
    const parts = [...given.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h|d)/g)];
    const ms = parts.reduce((sum, [, count, unit]) => sum + Number(count) * (unitsMs[unit ?? ''] ?? NaN), 0);
    if (parts.map(([part]) => part).join('') !== given || !(ms >= 1))
      throw invalidField(field, 'must be a duration like 5s or 500ms');
    return Math.round(ms);
  };
}
