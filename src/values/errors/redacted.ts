/**
 * Replaces the redacted texts of a restored error with placeholders, which report each use. A logger converts the whole error, and that
 * is no use: a field of the error itself is not enumerable, and any other holder has a `toJSON` that gives its texts.
 */
import { processWide } from '../../lib/process-wide.ts';
import { isRedacted } from '../../wire/encoding/error-credentials.ts';
import { isPlainObject } from '../../wire/encoding/plain.ts';
import { defineHidden } from './prototypes.ts';

/** Gets the path of the field, such as `raw.client_secret`. It may throw. */
export type OnRedactedUse = (field: string) => void;

/** The stored text of each placeholder, and null for each holder that has got a `toJSON`. */
const guarded = processWide('redacted', () => new WeakMap<object, string | null>());

/**
 * Every method of a string begins with a conversion, and so reports a use. A subclass of `String` would make V8 keep `String.prototype` as
 * a dictionary, which slows down every method of every string in the process.
 */
function placeholderFor(text: string, onUse: () => void): object {
  const placeholder = Object(text) as object;
  const use = (): string => {
    onUse();
    return text;
  };
  for (const name of ['toString', 'valueOf', 'toJSON']) defineHidden(placeholder, name, use);
  defineHidden(placeholder, Symbol.for('nodejs.util.inspect.custom'), () => text);
  guarded.set(placeholder, text);
  return placeholder;
}

/** The stored text of a placeholder, without a use. Any other value stays as it is. */
export function withoutPlaceholder(value: unknown): unknown {
  return guarded.get(value as object) ?? value;
}

/** True for a placeholder and its holder, which are sent and stored as their JSON. */
export function isGuarded(value: object): value is { toJSON(): unknown } {
  return guarded.has(value);
}

/** Changes the errors in `root` in place. `isThrown`: it stands for an error itself, whatever its class. */
export function guardRedacted(root: unknown, onUse: OnRedactedUse, isThrown: boolean): void {
  const seen = new Set<unknown>();
  const visit = (holder: unknown, path: string, isInError: boolean): void => {
    if (typeof holder !== 'object' || holder === null || seen.has(holder)) return;
    seen.add(holder);
    const isError = holder instanceof Error;
    const guard = (value: unknown, key: unknown): unknown => {
      const field = isInError ? `${path}${String(key)}` : String(key);
      if (typeof value !== 'string') visit(value, `${field}.`, isInError || isError);
      else if ((isInError || isError) && key !== 'message' && isRedacted(value))
        return placeholderFor(value, () => onUse(field));
      return value;
    };
    if (holder instanceof Map) for (const [key, value] of holder) holder.set(key, guard(value, key));
    else if (holder instanceof Headers) guardLookup(holder, guard);
    else if (isError || holder instanceof Response || Array.isArray(holder) || isPlainObject(holder))
      guardFields(holder, guard);
  };
  visit(root, '', isThrown);
}

type Guard = (value: unknown, key: unknown) => unknown;

function guardFields(holder: object, guard: Guard): void {
  for (const [key, { value, enumerable }] of Object.entries(Object.getOwnPropertyDescriptors(holder))) {
    const placeholder = guard(value, key);
    if (Object.is(placeholder, value)) continue;
    // Loggers copy the fields of an error before they convert them.
    if (holder instanceof Error || enumerable !== true) defineHidden(holder, key, placeholder);
    else if (Reflect.set(holder, key, placeholder)) {
      guarded.set(holder, null);
      defineHidden(holder, 'toJSON', () => withTexts(holder));
    }
  }
}

function guardLookup(headers: Headers, guard: Guard): void {
  const get = headers.get.bind(headers);
  defineHidden(headers, 'get', (name: string) => guard(get(name), name));
}

function withTexts(holder: object): unknown {
  return Array.isArray(holder)
    ? holder.map(withoutPlaceholder)
    : Object.fromEntries(Object.entries(holder).map(([key, value]) => [key, withoutPlaceholder(value)]));
}
