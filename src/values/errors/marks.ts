/** What JSON cannot say about the fields of a stored error. A reader that ignores the marks still finds plain data in every field. */
import { DoNotRetry } from './do-not-retry.ts';
import { defineHidden } from './prototypes.ts';
import { kinds, type KindName } from '../kinds.ts';
import { isTemporalTag, type TemporalTag } from '../temporal-classes.ts';
import { parsedTemporal } from '../temporal.ts';
import { processWide } from '../../lib/process-wide.ts';

/** The field of a stored error that lists the names of its classes, the most specific first. */
export const CLASSES = '$classes';
/** Beside it, if any of those classes has a key: the key of each, or null. */
export const KEYS = '$keys';
/** The field of the outermost stored object that lists its marks. Those of a value come before those of its holder. */
export const MARKS = '$marks';

export type FieldPath = readonly (string | number)[];
export type MarkedKind = KindName | TemporalTag | keyof typeof revivers;
/**
 * - `hidden`: the field is not enumerable.
 * - `symbol`: the field `Symbol.for(key)` is true, which is how libraries recognise their errors.
 * - `undefined`: the field exists without a value, which `in` can tell.
 */
export type FieldMark = readonly [kind: MarkedKind | 'hidden' | 'symbol' | 'undefined', ...path: FieldPath];

/** For the forms that only a stored error has. The others are in the table of kinds. */
const revivers = {
  AxiosHeaders: withLookup,
  Response: responseWith,
  method: methodReturning,
  comparable: ([json, text, primitive]: unknown[]): unknown =>
    Object.create({ toJSON: () => json, toString: () => text, valueOf: () => primitive }),
} satisfies Record<string, (stored: never) => unknown>;

/** The constructor takes no `url`, and refuses some statuses. */
function responseWith(fields: ResponseInit): Response {
  const response = new Response(null);
  for (const [key, value] of Object.entries(fields)) defineHidden(response, key, value);
  return response;
}

/** Users of axios read a header as a field, or with `get` and `has`, which ignore the case. */
function withLookup(headers: Record<string, unknown>): object {
  const get = (name: string): unknown =>
    Object.entries(headers).find(([each]) => each.toLowerCase() === name.toLowerCase())?.[1];
  defineHidden(headers, 'get', get);
  defineHidden(headers, 'has', (name: string) => get(name) !== undefined);
  defineHidden(headers, Symbol.toStringTag, 'AxiosHeaders');
  return headers;
}

const storedMethods = processWide('storedMethods', () => new WeakSet<object>());

/** Stands for a method whose result, without a callback, was stored. */
export function methodReturning(result: unknown): (argument?: unknown) => unknown {
  const method = (argument?: unknown): unknown => {
    if (typeof argument !== 'function') return structuredClone(result);
    throw new DoNotRetry('a method of a stored error takes no callback; read its fields, such as issues');
  };
  storedMethods.add(method);
  return method;
}

export function isStoredMethod(value: unknown): boolean {
  return storedMethods.has(value as object);
}

/** Changes `value` in place, and returns it or what replaces it. */
export function withMarksApplied(value: object, marks: readonly FieldMark[]): unknown {
  const root = { value };
  for (const mark of marks) {
    try {
      apply(root, mark);
    } catch {
      // The value was cut short for lack of space, and stays plain data.
    }
  }
  return root.value;
}

function apply(root: object, [kind, ...inner]: FieldMark): void {
  const path = ['value', ...inner];
  const key = path.pop() ?? '';
  const holder = path.reduce<unknown>(ownField, root) as object;
  const stored = ownField(holder, key);
  if (kind === 'symbol') defineHidden(holder, Symbol.for(String(key)), true);
  else if (kind === 'undefined')
    Object.defineProperty(holder, key, {
      value: undefined,
      enumerable: true,
      writable: true,
      configurable: true,
    });
  else if (kind === 'hidden') defineHidden(holder, key, stored);
  else if (stored !== undefined)
    Object.defineProperty(holder, key, { value: revived(kind, stored as never) });
}

/** A kind of a later release stays plain data. */
function revived(kind: MarkedKind, stored: never): unknown {
  if (Object.hasOwn(revivers, kind)) return revivers[kind as keyof typeof revivers](stored);
  if (isTemporalTag(kind)) return parsedTemporal(kind, stored) ?? stored;
  return kinds.find(({ name }) => name === kind)?.inError?.revive(stored) ?? stored;
}

/** A path never leads into a prototype. */
function ownField(holder: unknown, key: string | number): unknown {
  return Object.getOwnPropertyDescriptor(holder, key)?.value;
}
