/** Names that nobody knows, of options, fields and kinds: refused everywhere with the one that was probably meant. */
import { closest, distance } from 'fastest-levenshtein';
import { invalidField, invalidFields } from '../domain/model/errors.ts';
import { isRecord } from '../domain/model/fields.ts';

/** How much of a misspelt name may differ from the one that is suggested. */
const DISTANCE_SHARE = 1 / 3;
/** Shorter ends are those of many names. */
const PART_MIN = 3;
/** A longer one is no slip of the fingers, and would take long to compare. */
const LENGTH_MAX = 64;

/** The known name that was probably meant; null: none is near. */
export function nearName(
  name: string,
  known: readonly string[],
  distanceMax = Math.ceil(name.replace(/^.*\./, '').length * DISTANCE_SHARE),
): string | null {
  if (name.length > LENGTH_MAX || known.length === 0) return null;
  const near = closest(name, known);
  return distance(name, near) <= distanceMax ? near : fuller(name, known);
}

/** `retries` for `maxRetries`: the one known name that ends so. */
function fuller(name: string, known: readonly string[]): string | null {
  const end = name.toLowerCase();
  const [one = null, ...others] = known.filter((each) => each.toLowerCase().endsWith(end));
  return name.length >= PART_MIN && others.length === 0 ? one : null;
}

/** What is wrong with it: `is unknown; did you mean capabilities?`. */
export function unknownText(name: string, known: readonly string[]): string {
  const near = nearName(name, known);
  return near === null ? 'is unknown' : `is unknown; did you mean ${near}?`;
}

type ValueCheck = (value: unknown) => string | null;

/** All names of some options, which the compiler holds to their type. A function says what is wrong with the value, or null. */
export type NamesOf<T> = Readonly<Record<keyof T, unknown>>;

/**
 * Throws `INVALID` for what is no object, and for every name in it that is not known, or whose value is wrong. `at`: where it
 * stands.
 */
export function checkNames<T>(options: unknown, known: NamesOf<T>, at = ''): void {
  checkObject(options, at || 'options');
  const fields = Object.entries(options).flatMap(([name, value]) => {
    const message = wrongWith(name, value, known);
    return message === null ? [] : [{ field: at === '' ? name : `${at}.${name}`, message }];
  });
  if (fields.length > 0) throw invalidFields(fields);
}

/** Throws `INVALID`. `field`: what it is. */
export function checkObject(
  value: unknown,
  field: string,
): asserts value is Readonly<Record<string, unknown>> {
  if (!isRecord(value)) throw invalidField(field, 'must be an object');
}

function wrongWith(name: string, value: unknown, known: Readonly<Record<string, unknown>>): string | null {
  if (!Object.hasOwn(known, name)) return unknownText(name, Object.keys(known));
  const check = known[name];
  // What is undefined was not given.
  return typeof check === 'function' && value !== undefined ? (check as ValueCheck)(value) : null;
}
