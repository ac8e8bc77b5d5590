/**
 * The fields that an array has beside its items, such as the `count` of a query's rows or the `index` of a match. Only primitives are
 * stored, because the objects there belong to a driver and may hold the secrets of its connection.
 */
import { isRecord } from '../domain/base/fields.ts';
import { fieldNamesOf, isFieldName } from './array-names.ts';
import { isJsonPrimitive } from '../wire/encoding/plain.ts';
import { processWide } from '../lib/process-wide.ts';

/** The names and the values that are kept of one array, as JSON. */
const FIELDS_BYTES_MAX = 1_024;

type EncodedField =
  | string
  | number
  | boolean
  | null
  | readonly ['undefined']
  | readonly ['number' | 'bigint', string]
  | readonly ['groups', (readonly [name: string, text: string | null])[]];

/** A field that is not kept has only its name. */
type StoredField = readonly [name: string, value?: EncodedField, isEnumerable?: boolean];

/** The getters that stand for fields which were not kept. Storing such an array again must not call them. */
const droppedGetters = processWide('droppedGetters', () => new WeakSet<object>());

/** As JSON text, which can hold any string and adds no levels to the record around it. */
export function storedFieldsOf(array: readonly unknown[]): string {
  const fields = fieldNamesOf(array).map((name) => {
    const value = encodedFieldOf(array, name);
    return {
      name,
      value,
      bytes: value === undefined ? Infinity : Buffer.byteLength(name + JSON.stringify(value)),
    };
  });
  // Short fields first, so that the `input` of a match does not displace its `groups`.
  let bytesLeft = FIELDS_BYTES_MAX;
  const kept = new Set(
    fields.toSorted((a, b) => a.bytes - b.bytes).filter(({ bytes }) => (bytesLeft -= bytes) >= 0),
  );
  const isEnumerable = (name: string): boolean => Object.prototype.propertyIsEnumerable.call(array, name);
  return JSON.stringify(
    fields.map((each) => (kept.has(each) ? [each.name, each.value, isEnumerable(each.name)] : [each.name])),
  );
}

/**
 * Gives the array what `storedFieldsOf` has returned. A field that was not kept reads as undefined and calls `warn`. It must not
 * throw, because libraries read such fields when they copy an array, as lodash does with the `input` of a match.
 */
export function withFields(array: unknown[], stored: string, warn: (name: string) => void): unknown[] {
  const define = (name: string, value: unknown, enumerable: boolean): void =>
    void Object.defineProperty(array, name, { value, enumerable, writable: true, configurable: true });
  for (const [name, value, isEnumerable] of JSON.parse(stored) as StoredField[]) {
    // Any client can write marks.
    if (!Array.isArray(array) || !isFieldName(name)) throw new TypeError(`${name} is no field of an array`);
    if (value !== undefined) {
      define(name, decoded(value), isEnumerable === true);
      continue;
    }
    const get = (): undefined => {
      warn(name);
    };
    droppedGetters.add(get);
    Object.defineProperty(array, name, {
      get,
      set: (given) => {
        define(name, given, true);
      },
      configurable: true,
    });
  }
  return array;
}

/** Undefined if the field cannot be kept. */
function encodedFieldOf(array: object, name: string): EncodedField | undefined {
  const field: { readonly get?: object } = Object.getOwnPropertyDescriptor(array, name) ?? {};
  if (field.get !== undefined && droppedGetters.has(field.get)) return undefined;
  try {
    const value: unknown = Reflect.get(array, name);
    // A getter may have made this promise just now, and nobody else would handle its rejection.
    if (value instanceof Promise) void Promise.prototype.then.call(value, null, () => undefined);
    return name === 'groups' && isRecord(value) ? encodedGroups(value) : encodedPrimitive(value);
  } catch {
    // The getter threw.
    return undefined;
  }
}

function encodedPrimitive(value: unknown): EncodedField | undefined {
  if (typeof value === 'string') return value.length > FIELDS_BYTES_MAX ? undefined : value;
  if (isJsonPrimitive(value)) return value as EncodedField;
  if (typeof value === 'number') return ['number', value === 0 ? '-0' : String(value)];
  if (typeof value === 'bigint') return ['bigint', String(value)];
  return value === undefined ? ['undefined'] : undefined;
}

/** The groups of a match have no prototype. A group that took no part in the match is undefined. */
function encodedGroups(groups: Readonly<Record<string, unknown>>): EncodedField | undefined {
  const entries = Object.entries(groups);
  const isOfMatch =
    Object.getPrototypeOf(groups) === null &&
    entries.every(([, text]) => text === undefined || typeof text === 'string');
  return isOfMatch
    ? ['groups', entries.map(([name, text]) => [name, (text as string | undefined) ?? null])]
    : undefined;
}

function decoded(value: EncodedField): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value[0] === 'undefined') return undefined;
  if (value[0] !== 'groups') return value[0] === 'number' ? Number(value[1]) : BigInt(value[1]);
  const entries = value[1].map(([name, text]) => [name, typeof text === 'string' ? text : undefined]);
  return Object.setPrototypeOf(Object.fromEntries(entries), null);
}
