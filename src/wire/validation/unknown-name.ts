/** Refuses unknown option, field and kind names, suggesting the one that was probably meant. */
import { closest, distance } from 'fastest-levenshtein';
import { invalidField, invalidFields } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { foreignOptionAdvice } from './foreign-options.ts';

/** Maximum edit distance for a suggestion, as a fraction of the name's length. */
const DISTANCE_SHARE = 1 / 3;
/** Minimum length for a suffix match. Shorter suffixes match too many names. */
const PART_MIN = 3;
/** A longer name is not a typo, and would be slow to compare. */
const LENGTH_MAX = 64;

/** The known name that was probably meant, or null if none is close. */
export function nearName(
  name: string,
  known: readonly string[],
  distanceMax = Math.ceil(name.replace(/^.*\./, '').length * DISTANCE_SHARE),
): string | null {
  if (name.length > LENGTH_MAX || known.length === 0) return null;
  const near = closest(name, known);
  return distance(name, near) <= distanceMax ? near : fuller(name, known);
}

/** The only known name with this suffix, such as `maxRetries` for `retries`. */
function fuller(name: string, known: readonly string[]): string | null {
  const end = name.toLowerCase();
  const [one = null, ...others] = known.filter((each) => each.toLowerCase().endsWith(end));
  return name.length >= PART_MIN && others.length === 0 ? one : null;
}

/** The error text, such as `is unknown; did you mean capabilities?`. */
export function unknownText(name: string, known: readonly string[]): string {
  const advice = foreignOptionAdvice(name, known);
  if (advice !== null) return `is unknown; ${advice}`;
  const near = nearName(name, known);
  return near === null ? 'is unknown' : `is unknown; did you mean ${near}?`;
}

type ValueCheck = (value: unknown) => string | null;

/** Every key of an options type, checked by the compiler. A function value is a check that returns an error text or null. */
export type NamesOf<T> = Readonly<Record<keyof T, unknown>>;

/** Throws `INVALID` for a non-object, an unknown name or an invalid value. `at` is the object's path in errors. */
export function checkNames<T>(options: unknown, known: NamesOf<T>, at = ''): void {
  checkObject(options, at || 'options');
  const fields = Object.entries(options).flatMap(([name, value]) => {
    const message = wrongWith(name, value, known);
    return message === null ? [] : [{ field: at === '' ? name : `${at}.${name}`, message }];
  });
  if (fields.length > 0) throw invalidFields(fields);
}

/** Throws `INVALID` for `field` unless the value is an object. */
export function checkObject(
  value: unknown,
  field: string,
): asserts value is Readonly<Record<string, unknown>> {
  if (!isRecord(value)) throw invalidField(field, 'must be an object');
}

function wrongWith(name: string, value: unknown, known: Readonly<Record<string, unknown>>): string | null {
  if (!Object.hasOwn(known, name)) return unknownText(name, Object.keys(known));
  const check = known[name];
  // An undefined value counts as omitted.
  return typeof check === 'function' && value !== undefined ? (check as ValueCheck)(value) : null;
}
