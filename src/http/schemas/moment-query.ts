/** The query parameters that select a past moment, by ledger entry or by time. */
import { invalidField } from '../../domain/base/errors.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { parseTimestamp, TIMESTAMP_SYNTAX } from '../../lib/parse/timestamp.ts';
import type { When } from '../../runtime/reads/index.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';

export const atParameter: JsonSchema = {
  type: 'integer',
  minimum: 1,
  description: 'the state after this ledger entry; data from heartbeats is not available for it',
};

export function timeParameter(description: string): JsonSchema {
  return { type: 'string', maxLength: 40, description: `${description}: ${TIMESTAMP_SYNTAX}` };
}

/** Returns null for the present. Throws `INVALID`. */
export function whenOf(query: unknown): When | null {
  const { at, time } = query as { readonly at?: number; readonly time?: string };
  if (at !== undefined && time !== undefined) throw invalidField('time', 'cannot be combined with at');
  if (at !== undefined) return { at };
  return time === undefined ? null : { time: timeOf('time', time) };
}

/** The `at` entry in the console's unvalidated query string, or null if it is missing or invalid. */
export function entryIn(query: unknown): number | null {
  const { at } = query as { readonly at?: unknown };
  return typeof at === 'string' && /^[1-9]\d{0,14}$/.test(at) ? Number(at) : null;
}

/** Milliseconds since 1970. Throws `INVALID`, naming the field. */
export function timeOf(field: string, text: string): number {
  return parsedOrThrow(field, parseTimestamp(text));
}
