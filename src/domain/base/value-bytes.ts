/** Estimates the stored size of a value, without encoding it. */
import { utf8Length } from '../../lib/utf8-length.ts';

/** A long string is measured by sampling about 2 ** LOOKED_AT_BITS of its code units. */
const LOOKED_AT_BITS = 9;

/** The same few names of fields make up most of the measured text, and a lookup is faster than reading one. */
const bytesByName = new Map<string, number>();
const KEPT_NAMES = { count: 1_024, bytes: 64 };

/** Estimates a value's MessagePack size to within a few bytes per element. Null and undefined count as 0. */
export function valueBytes(value: unknown): number {
  if (typeof value === 'string') return textBytes(value);
  if (typeof value === 'number') return numberBytes(value);
  if (value === null || value === undefined) return 0;
  if (typeof value !== 'object') return typeof value === 'boolean' ? 1 : 9;
  if (value instanceof Uint8Array) return 5 + value.length;
  let bytes = 3;
  if (Array.isArray(value)) for (const each of value) bytes += 1 + valueBytes(each);
  else {
    for (const name in value) {
      bytes += nameBytes(name) + 1 + valueBytes((value as Readonly<Record<string, unknown>>)[name]);
    }
  }
  return bytes;
}

function numberBytes(value: number): number {
  if (!Number.isInteger(value) || Math.abs(value) > 0xffff_ffff) return 9;
  return Math.abs(value) < 32 ? 1 : 5;
}

function nameBytes(name: string): number {
  let bytes = bytesByName.get(name);
  if (bytes !== undefined) return bytes;
  bytes = textBytes(name);
  if (bytesByName.size === KEPT_NAMES.count) bytesByName.clear();
  if (bytes <= KEPT_NAMES.bytes) bytesByName.set(name, bytes);
  return bytes;
}

/** UTF-8 size of a string with its length prefix. For a long string it is extrapolated from a sample. */
function textBytes(text: string): number {
  return 2 + utf8Length(text, 1 + (text.length >> LOOKED_AT_BITS));
}

/** Appended to every `TOO_LARGE` message that is about the size of a value. */
export const LARGE_VALUE_HINT =
  'split the data, or keep it elsewhere and send its name (docs/guides/large-values.md)';
