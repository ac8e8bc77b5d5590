/**
 * Values that come back as they went in: those of a type with `values: 'exact'`, and the results of steps that JSON cannot hold. Each is
 * its JSON with the marks of `serialize.ts`, packed into one text. Plain data has no marks, and costs one copy.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { VALUE_BYTES_MAX } from '../domain/values/references.ts';
import { hasLoneSurrogate } from '../lib/cut-text.ts';
import { errorMessage } from '../lib/error-message.ts';
import { hasSymbols, isPlainObject, VALUE_DEPTH_MAX } from '../wire/encoding/plain.ts';
import { deserialize, withoutActors, type Deserializer } from './deserialize.ts';
import type { ErrorClass } from './errors/error-class.ts';
import type { Mark, Serialized } from './marks.ts';
import {
  flattened,
  HEADERS,
  put,
  RESPONSE,
  serialize,
  serializeResult,
  type Serializer,
} from './serialize.ts';

export interface PackedValue {
  readonly json: unknown;
  /** Undefined for plain data. Empty for `undefined` itself, which most steps with an effect return. */
  readonly marks?: string | undefined;
}

/** Longer marks are compressed. Those of a list of rows differ only in their indexes. */
const PLAIN_MARKS_LENGTH_MAX = 256;
/** The quick copy leaves a value with more parts to `serialize`, which bounds the work for objects that repeat. */
const QUICK_VALUES_MAX = 1_000_000;

const serializer: Serializer = {
  // A machine sends a reference as an address, which needs no mark.
  referenceIn: (value) => (isReference(value) ? { json: null } : undefined),
  losesClass: () => undefined,
  prefersJson: true,
  isExact: true,
  remedy: 'give a name or plain data',
};

function isReference(value: object): boolean {
  return 'getSnapshot' in value && 'send' in value;
}

/** A copy of a payload, message, answer or result. Throws `INVALID` or `TOO_LARGE` if a part of it cannot be sent. */
export function packed(value: unknown, field: string): PackedValue {
  return quickly(value) ?? strictly(value, field, { ...serializer, referenceIn: () => undefined });
}

/** The marks of `packed`, for a machine, which makes the JSON itself. */
export function packedMarks(value: unknown, field: string): string | undefined {
  return strictly(value, field, serializer).marks;
}

function strictly(value: unknown, field: string, how: Serializer): PackedValue {
  try {
    return pack(serialize(value, field, how, []), field);
  } catch (error) {
    // The user's getter or proxy may have thrown.
    throw error instanceof ConclaveError
      ? error
      : invalidField(field, `cannot be read: ${errorMessage(error)}`);
  }
}

/**
 * A copy of a step's result. Its effect has happened, so a part that cannot be stored is left out, and is refused where it is used. Throws
 * for a promise, which is a forgotten `await`. `onConverted` gets each object that comes back as what its `toJSON` returns.
 */
export function packedResult(
  value: unknown,
  field: string,
  onConverted?: (value: object) => void,
): PackedValue {
  return quickly(value) ?? pack(partially(value, field, onConverted), field);
}

/** Like `packedResult` for a type without exact values, whose result JSON has refused. What JSON can hold stays JSON. */
export function packedAsJson(value: unknown, field: string): PackedValue {
  const { value: json, marks = [] } = partially(value, field);
  return pack({ value: json, marks: marks.filter((mark) => isRefusedByJson(mark, json)) }, field);
}

function partially(value: unknown, field: string, onConverted?: (value: object) => void): Serialized {
  const how = { ...serializer, referenceIn: () => undefined, refusesPromises: true, onConverted } as const;
  return serializeResult(value, field, how, []);
}

function isRefusedByJson([path, kind, data]: Mark, whole: unknown): boolean {
  const json = (): unknown => path.reduce((holder, step) => Reflect.get(Object(holder), step), whole);
  if (kind === 'undefined') return data !== undefined;
  if (kind === 'number') return data !== '-0';
  if (kind === 'bigint') return typeof json() === 'string';
  if (kind === 'Date') return json() === null;
  if (kind === 'Map') return Array.isArray(json());
  if (kind === 'instance') return [RESPONSE, HEADERS].includes((data as string[])[0] as string);
  return kind === 'Error' || kind === 'same' || kind === 'string';
}

function pack({ value: json, marks = [] }: Serialized, field: string): PackedValue {
  if (marks.every(([, kind]) => kind === 'same')) return { json };
  const text = JSON.stringify(marks);
  if (text.length <= PLAIN_MARKS_LENGTH_MAX) return { json, marks: text };
  if (Buffer.byteLength(text) > VALUE_BYTES_MAX)
    throw new ConclaveError('TOO_LARGE', `the marks of ${field} have more than ${VALUE_BYTES_MAX} bytes`);
  return { json, marks: deflateRawSync(text).toString('base64') };
}

export interface Unpacking {
  readonly errors?: readonly ErrorClass[] | undefined;
  /** Is told before the use of a part that was not stored throws this error. */
  readonly onRefused?: (error: Error) => void;
}

/** Returns a new value if there are marks, and otherwise the JSON itself. Throws `INVALID`. */
export function unpacked({ json, marks }: PackedValue, field: string, how: Unpacking = {}): unknown {
  if (marks === undefined) return json;
  if (marks === '') return undefined;
  const deserializer: Deserializer = {
    ...withoutActors(how.errors ?? []),
    producer: 'step',
    refuse: (error) => {
      how.onRefused?.(error);
      throw error;
    },
  };
  try {
    const text = marks.startsWith('[')
      ? marks
      : inflateRawSync(Buffer.from(marks, 'base64'), { maxOutputLength: VALUE_BYTES_MAX }).toString();
    return deserialize({ value: json, marks: JSON.parse(text) as Mark[] }, field, deserializer);
  } catch {
    throw invalidField(field, 'has marks that do not fit its JSON: send JSON without white space at its end');
  }
}

/** Null unless the value is plain data or undefined. */
function quickly(value: unknown): PackedValue | null {
  if (value === undefined) return { json: null, marks: '' };
  try {
    const json = copyOfData(value, VALUE_DEPTH_MAX, { left: QUICK_VALUES_MAX });
    return json === undefined ? null : { json };
  } catch {
    // A getter or a proxy threw.
    return null;
  }
}

/** Undefined if JSON would change any part. */
function copyOfData(value: unknown, levels: number, budget: { left: number }): unknown {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value === 'string') return hasLoneSurrogate(value) ? undefined : value;
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0) ? value : undefined;
  if (typeof value !== 'object' || levels === 0) return undefined;
  if (Array.isArray(value)) {
    if ((budget.left -= value.length) < 0) return undefined;
    const items: unknown[] = [];
    for (const each of value as readonly unknown[]) {
      const item = copyOfData(each, levels - 1, budget);
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  }
  if (!isPlainObject(value) || hasSymbols(value) || flattened.has(value)) return undefined;
  const keys = Object.keys(value);
  if ((budget.left -= keys.length) < 0) return undefined;
  const copy = {};
  for (const key of keys) {
    const field = copyOfData((value as Readonly<Record<string, unknown>>)[key], levels - 1, budget);
    if (field === undefined) return undefined;
    put(copy, key, field);
  }
  return copy;
}
