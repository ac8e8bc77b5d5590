/**
 * Parses JSON. An integer that a number cannot represent exactly becomes a bigint, so that `plain` can refuse it and name the
 * field. `JSON.parse` would round it silently.
 */
import { parse } from 'lossless-json';
import { isRecord } from '../../domain/base/fields.ts';

/** Fast check: an inexact integer needs at least 16 digits where a number can appear. */
const longInteger = /(?:^|[[:,\s])-?\d{16}/;
const integer = /^(-?\d+)(?:\.0+)?$/;

/** Throws `SyntaxError`. */
export function parseJson(text: string): unknown {
  const value = JSON.parse(text) as unknown;
  if (!longInteger.test(text)) return value;
  // The last duplicate key wins, as in `JSON.parse`.
  return parse(text, null, { parseNumber: exactly, onDuplicateKey: ({ newValue }) => newValue });
}

function exactly(text: string): number | bigint {
  const digits = integer.exec(text)?.[1];
  const number = Number(text);
  // Do not convert an overflowing number to a bigint: that could take seconds.
  const isExact = digits === undefined || !Number.isFinite(number) || String(number) === digits;
  return isExact ? number : BigInt(digits);
}

/** Null unless the bytes are a JSON object. For messages that hold no user's value. */
export function parseObject({
  buffer,
  byteOffset,
  length,
}: Uint8Array): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(Buffer.from(buffer, byteOffset, length).toString());
    return isRecord(value) ? value : null;
  } catch {
    return null;
  }
}
