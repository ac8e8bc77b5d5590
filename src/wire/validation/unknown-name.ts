/** Refuses unknown option, field and kind names, suggesting the one that was probably meant. */
import { closest, distance } from 'fastest-levenshtein';
import { invalidField, invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { OptionName } from '../../domain/tasks/options.ts';
import { camelCase, snakeCase } from '../../lib/snake-case.ts';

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
  const fields: FieldProblem[] = [];
  for (const name of Object.keys(options)) {
    const message = wrongWith(name, options[name], known);
    if (message !== null) fields.push({ field: at === '' ? name : `${at}.${name}`, message });
  }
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

// Advice for task options that are written as BullMQ or pg-boss name them.

/** Our field, and how it differs. */
type Advice = readonly [field: OptionName | 'type' | 'payload', difference?: string];

const inMilliseconds = 'in milliseconds';
const BACKOFF_EXAMPLE = 'like { firstMs: 1000, maxMs: 60000 }: it doubles from firstMs up to maxMs';

const ofTask = new Map<string, Advice>([
  // BullMQ and Bull.
  ['data', ['payload']],
  ['attempts', ['maxRetries', 'which does not count the first attempt']],
  ['jobId', ['idempotencyKey']],
  ['deduplication', ['idempotencyKey']],
  ['timeout', ['runTimeoutMs']],
  ['delay', ['delayMs']],
  // pg-boss.
  ['id', ['idempotencyKey']],
  ['singletonKey', ['idempotencyKey']],
  ['retryLimit', ['maxRetries']],
  ['retryDelay', ['backoff', BACKOFF_EXAMPLE]],
  ['retryDelayMax', ['backoff', BACKOFF_EXAMPLE]],
  ['retryBackoff', ['backoff', BACKOFF_EXAMPLE]],
  ['startAfter', ['runAt', 'for a time, or delayMs for a delay']],
  ...['Seconds', 'Minutes', 'Hours'].map(
    (unit) => [`expireIn${unit}`, ['runTimeoutMs', inMilliseconds]] as const,
  ),
  ...['Seconds', 'Minutes', 'Hours', 'Days'].map(
    (unit) => [`retention${unit}`, ['expiresMs', inMilliseconds]] as const,
  ),
  // Common guesses.
  ['timeoutMs', ['runTimeoutMs']],
  ['maxAttempts', ['maxRetries', 'which does not count the first attempt']],
  ['ttl', ['expiresMs']],
]);

/** Advice for an unknown field of a task or of its `backoff`, or null. `known` is the object's fields, in either spelling. */
function foreignOptionAdvice(name: string, known: readonly string[]): string | null {
  const isSnakeCase = known.includes('delay_ms') || known.includes('first_ms');
  const spelled = (text: string): string =>
    isSnakeCase ? text.replaceAll(/\b[a-z]+[A-Z]\w*/g, snakeCase) : text;
  if (known.includes(spelled('firstMs')))
    return ['type', 'delay', 'jitter'].includes(name) ? spelled(`write backoff ${BACKOFF_EXAMPLE}`) : null;
  const advice = known.includes(spelled('delayMs')) ? ofTask.get(camelCase(name)) : undefined;
  if (advice === undefined) return null;
  const [field, difference] = advice;
  const ours = field === 'type' && known.includes('task_type') ? 'task_type' : field;
  // The options of a message have `delayMs` too, but few of a task's others.
  if (!known.includes(spelled(ours))) return null;
  return spelled(difference === undefined ? `use ${ours}` : `use ${ours}, ${difference}`);
}
