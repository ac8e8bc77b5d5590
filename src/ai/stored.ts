/** What a model or a tool has returned, as a step's result: dates, bytes and errors come back as they were. */
import { isPlainObject } from '../wire/encoding/plain.ts';
import type { ErrorClass } from '../sdk/steps/steps.ts';
import { codecFor, type Serialized } from '../values/codec.ts';
import { put } from '../lib/reserved-keys.ts';

const codec = codecFor(null, 'toolResult');

export function stored(value: unknown, field: string): Serialized {
  return codec.write(value, field);
}

/**
 * Also takes what only JSON can carry to a model: it leaves out functions and symbols, and replaces half a character. Throws `INVALID`
 * for the rest, such as a circular reference.
 */
export function storedLeniently(value: unknown, field: string): Serialized {
  try {
    return stored(value, field);
  } catch {
    return stored(dataIn(value, new Map()), field);
  }
}

function dataIn(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value === 'string') return value.toWellFormed();
  if (typeof value === 'function' || typeof value === 'symbol') return undefined;
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  if (!Array.isArray(value) && !isPlainObject(value) && isStorable(value)) return value;
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON === 'function') return dataIn(toJSON.call(value), copies);
  const copy = Array.isArray(value) ? [] : {};
  copies.set(value, copy);
  for (const [key, each] of Object.entries(value)) {
    const data = dataIn(each, copies);
    if (data !== undefined || Array.isArray(value)) put(copy, key.toWellFormed(), data);
  }
  return copy;
}

function isStorable(value: object): boolean {
  try {
    stored(value, 'value');
    return true;
  } catch {
    return false;
  }
}

export function loaded(result: unknown, field: string, errors: readonly ErrorClass[] = []): unknown {
  return codec.read(result as Serialized, field, { errors });
}

/** The SDK recognises its errors by symbols, which an error that release 0.4.0 has stored lacks. */
export function withMarks<Thrown>(error: Thrown): Thrown {
  if (!(error instanceof Error) || !error.name.startsWith('AI_')) return error;
  const marks = ['vercel.ai.error', `vercel.ai.error.${error.name}`].map(
    (mark) => [Symbol.for(mark), true] as const,
  );
  return Object.assign(error, Object.fromEntries(marks));
}
