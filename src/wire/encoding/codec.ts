/**
 * Encodes and decodes messages: MessagePack between our own processes, JSON for everything that a person may watch. Every
 * receiver accepts both. `Content-Type` decides, or else the first byte: JSON text starts below 0x80, a MessagePack map or array
 * at 0x80 or above. An empty message decodes to an empty object.
 */
import { isFormat1Entry } from '../../migrations/format-1/entries.ts';
import { jsonValue } from '../../migrations/format-1/values.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Encoding } from '../../domain/base/events.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { Headers } from '../../ports.ts';
import { parseJson } from './json.ts';
import { fromColumns, toColumns, withIdRuns, withIds } from './columns.ts';
import { decodeChecked, decodeTrusted, encodeMsgpack, decodeLossless } from './msgpack.ts';
import { plain, VALUE_DEPTH_MAX } from './plain.ts';
import { hasOnlyUtf8, hasPossibleLengths, isPlainMsgpack, retagBinaryAsStrings } from './msgpack-scan.ts';
import { LONG_STRING_LENGTH_MIN } from './json-bytes.ts';
import { receivedValue } from './json-text.ts';

export { decodeTrusted };

export type Format = Encoding;

export const contentTypes: Readonly<Record<Format, string>> = {
  json: 'application/json',
  msgpack: 'application/msgpack',
  columns: 'application/msgpack; columns=1',
};

/** Maximum nesting of a message. A user's value is at most three levels deep in it, as a payload in a list of tasks. */
export const DEPTH_MAX = VALUE_DEPTH_MAX + 3;
/** Maximum nesting of a message in which the leader forwards values from others. */
export const DEPTH_FORWARDED_MAX = 40;

/** Fields of messages and entries that hold long lists of similar objects. */
const lists = [
  'tasks',
  'reports',
  'assign',
  'resume',
  'outcomes',
  'events',
  'messages',
  'receipts',
  'waits',
  'results',
] as const;

/** Decoded cells allowed even in a short message, since a value that all rows share takes no bytes per row. */
const CELLS_MAX = 100_000;
/** How much a decoded message may exceed four times its encoded size. */
const EXPANSION_BYTES_MAX = 1_048_576;
/** Maximum ids that a message's runs may expand to. No valid request or reply has more. */
const IDS_MAX = 10_000;

const utf8 = new TextDecoder('utf-8', { fatal: true });

/** Encodes plain data. The caller owns the bytes; later calls do not overwrite them. */
export function encode(value: unknown, format: Format): Uint8Array {
  if (format === 'json') return Buffer.from(JSON.stringify(value));
  if (format === 'msgpack') return encodeMsgpack(value);
  const data = encodeMsgpack(withLists(withIdRuns(value), forMessage));
  // JSON text that is already encoded (`jsonTextToSend`) travels as a string, like any other.
  if (data.length > LONG_STRING_LENGTH_MIN) retagBinaryAsStrings(data);
  return data;
}

export interface Encoded {
  readonly data: Uint8Array;
  readonly format: Format;
}

/** Like `encode`, but above `bytesMax` falls back to JSON, where fractions are shorter. The result may still be too long. */
export function encodeWithin(value: unknown, format: Format, bytesMax: number): Encoded {
  const data = encode(value, format);
  if (data.length <= bytesMax || format === 'json') return { data, format };
  return { data: encode(value, 'json'), format: 'json' };
}

/** Decodes to plain data. Throws `INVALID` if the bytes are malformed or hold a value that `plain` refuses. */
export function decode(data: Uint8Array, headers: Headers = {}, depthMax = DEPTH_MAX): unknown {
  return decodePlain(data, headers, depthMax);
}

/** Decodes a leader's reply, in which values are nested more deeply than in requests. */
export function decodeAnswer(data: Uint8Array, headers: Headers): unknown {
  return decodePlain(data, headers, DEPTH_FORWARDED_MAX);
}

/** Like `decodeTrusted`, but for display: expands columns into rows, and decodes payloads and results. */
export function decodeShown(data: Uint8Array): unknown {
  // Format 1 stores values as they are, not as JSON text.
  const value = decodeTrusted(data);
  if (isFormat1Entry(data) && isRecord(value) && value['v'] === 1) return jsonValue(value);
  return withLists(withIds(value, IDS_MAX), (list) => fromColumns(list).map(withValues));
}

/** Decodes the payload or result that an event or message item holds as JSON text. */
export function withValues(row: unknown): unknown {
  if (!isRecord(row)) return row;
  const { task, result } = row;
  if (isRecord(task)) return { ...row, task: { ...task, payload: receivedValue(task['payload']) } };
  if ('payload' in row) return { ...row, payload: receivedValue(row['payload']) };
  return 'result' in row ? { ...row, result: receivedValue(result) } : row;
}

export function formatOf(data: Uint8Array, headers: Headers): Format {
  const declared = headers['Content-Type'] ?? headers['content-type'];
  if (declared !== undefined) {
    if (declared.includes('json')) return 'json';
    return declared === contentTypes.columns ? 'columns' : 'msgpack';
  }
  return (data[0] ?? 0) < 0x80 ? 'json' : 'msgpack';
}

function decodePlain(data: Uint8Array, headers: Headers, depthMax: number): unknown {
  if (data.length === 0) return {};
  const format = formatOf(data, headers);
  if (format !== 'columns') return plainIn(data, format, depthMax);
  // A value is nested one level deeper in a column than in a row.
  const written = plainIn(data, format, depthMax + 1);
  try {
    return withLists(withIds(written, IDS_MAX), (list) =>
      fromColumns(list, Math.max(data.length, CELLS_MAX)),
    );
  } catch (cause) {
    throw new ConclaveError('INVALID', 'the message has a list that is neither rows nor columns', { cause });
  }
}

function plainIn(data: Uint8Array, format: Format, depthMax: number): unknown {
  if (format !== 'json' && isPlainMsgpack(data, depthMax)) return decodeChecked(data);
  // MessagePack extensions can refer to one value many times, so the copy needs a limit of its own.
  const bytesMax = 4 * data.length + EXPANSION_BYTES_MAX;
  return plain(parse(data, format), { depthMax, bytesMax, isDecoded: true });
}

const forMessage = (list: readonly unknown[]): unknown[] => toColumns(list, { isMessage: true });

function withLists(value: unknown, change: (list: readonly unknown[]) => unknown[]): unknown {
  if (typeof value !== 'object' || value === null) return value;
  let changed = value as Record<string, unknown>;
  for (const name of lists) {
    const list = changed[name];
    if (Array.isArray(list)) changed = { ...changed, [name]: change(list) };
  }
  return changed;
}

function parse(data: Uint8Array, format: Format): unknown {
  try {
    if (format === 'json') return parseJson(utf8.decode(data));
    if (!hasPossibleLengths(data)) throw new SyntaxError('a length exceeds the message');
    const value = decodeLossless(data);
    if (hasOnlyUtf8(data)) return value;
  } catch (cause) {
    if (cause instanceof RangeError && cause.message.includes('call stack'))
      throw new ConclaveError('INVALID', `the message is nested more than ${VALUE_DEPTH_MAX} levels deep`, {
        cause,
      });
    throw new ConclaveError('INVALID', `the message is not ${format === 'json' ? 'JSON' : 'MessagePack'}`, {
      cause,
    });
  }
  throw new ConclaveError('INVALID', 'the message contains a string that is not valid UTF-8');
}
