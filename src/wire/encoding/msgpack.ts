/** MessagePack through msgpackr: its options, and who owns which buffer. */
import { Packr, Unpackr } from 'msgpackr';

/** msgpackr reserves three bytes for each character of a string, so this holds the largest default message. */
const SCRATCH_BYTES = 2 * 1024 ** 2;

// msgpackr's records are off: their first bytes collide with JSON's, and no other decoder reads them.
const decoding = { useRecords: false, int64AsType: 'bigint' } as const;
// A user's object may have data under the key `toJSON`.
const packr = new Packr({ ...decoding, moreTypes: false, variableMapSize: true, useToJSON: false });
const lossless = new Unpackr({ ...decoding, mapsAsObjects: false });

/** Left alone, msgpackr writes each message into fresh memory, whose page faults cost several times as much as a copy. */
const scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
/** All users of msgpackr in a process share its current buffer. It replaces one as small as this before it writes. */
const unusable = Buffer.allocUnsafeSlow(64);
const protoKey = Buffer.from('\xa9__proto__', 'latin1');

/** The caller owns the bytes; later calls do not overwrite them. */
export function encodeMsgpack(value: unknown): Uint8Array {
  const written = encodeInto(scratch, value);
  const copy = Buffer.allocUnsafe(written.length);
  copy.set(written);
  return copy;
}

/** Like `encodeMsgpack`, for a snapshot: the bytes are written in place, into a buffer that need not grow. */
export function encodeLarge(value: unknown, expectedBytes: number): Uint8Array {
  return encodeInto(bufferFor(expectedBytes), value);
}

/**
 * Like `encodeLarge`, with the same bytes, for a plain object. It encodes a field that is a list `itemsMax` items at a
 * time, and pauses between them.
 */
export function* encodeLargeInSteps(
  fields: object,
  { expectedBytes, itemsMax }: { readonly expectedBytes: number; readonly itemsMax: number },
): Generator<undefined, Uint8Array> {
  let buffer = bufferFor(expectedBytes);
  let length = 0;
  const append = (bytes: Uint8Array): void => {
    if (length + bytes.length + SCRATCH_BYTES > buffer.length) {
      const larger = bufferFor(length + bytes.length);
      buffer.copy(larger, 0, 0, length);
      buffer = larger;
    }
    buffer.set(bytes, length);
    length += bytes.length;
  };
  // msgpackr writes behind what is there already, unless it needs more space than that leaves.
  const encoded = (value: unknown): Uint8Array => encodeInto(buffer.subarray(length), value);
  const entries = Object.entries(fields) as [string, unknown][];
  append(headerOf(MAP, entries.length));
  for (const [name, value] of entries) {
    append(encoded(name));
    if (!Array.isArray(value)) {
      append(encoded(value));
      continue;
    }
    append(headerOf(ARRAY, value.length));
    for (let from = 0; from < value.length; from += itemsMax) {
      if (from > 0) yield;
      const items = value.slice(from, from + itemsMax);
      append(encoded(items).subarray(headerOf(ARRAY, items.length).length));
    }
  }
  return buffer.subarray(0, length);
}

/** The first byte of a header whose count fits into it, and of one whose count has 16 bits. That for 32 bits is the next. */
const [MAP, ARRAY] = [
  [0x80, 0xde],
  [0x90, 0xdc],
] as const;

function headerOf([short, long]: typeof MAP | typeof ARRAY, count: number): Uint8Array {
  if (count < 16) return Uint8Array.of(short + count);
  if (count < 2 ** 16) return Uint8Array.of(long, count >>> 8, count);
  return Uint8Array.of(long + 1, count >>> 24, count >>> 16, count >>> 8, count);
}

function bufferFor(expectedBytes: number): Buffer {
  return Buffer.allocUnsafeSlow(Math.ceil(1.1 * expectedBytes) + SCRATCH_BYTES);
}

function encodeInto(buffer: Buffer, value: unknown): Uint8Array {
  packr.useBuffer(buffer);
  try {
    return packr.pack(value);
  } finally {
    packr.useBuffer(unusable);
  }
}

/** Decodes untrusted input, with objects as `Map`s, so that unsafe integers and non-string keys can be detected. */
export function decodeLossless(data: Uint8Array): unknown {
  return lossless.unpack(data);
}

/** For bytes that `isPlainMsgpack` has accepted. Drops the `undefined` fields of the outermost map. */
export function decodeChecked(data: Uint8Array): unknown {
  const value: unknown = packr.unpack(data);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const fields = value as Record<string, unknown>;
  for (const name in fields) if (fields[name] === undefined) Reflect.deleteProperty(fields, name);
  return fields;
}

/** Decodes without validation. Use it only for data that Conclave wrote and already checked, or that is only displayed. */
export function decodeTrusted(data: Uint8Array): unknown {
  // msgpackr renames the key `__proto__` in objects, but not in maps.
  const hasProtoKey = Buffer.from(data.buffer, data.byteOffset, data.length).includes(protoKey);
  return hasProtoKey ? withObjects(lossless.unpack(data)) : packr.unpack(data);
}

/** `decodeTrusted` for a list of binaries. It has no keys, so it need not be searched for one. */
export function decodeBinaries(data: Uint8Array): Uint8Array[] {
  return packr.unpack(data) as Uint8Array[];
}

/** Converts every `Map` to an object. `fromEntries` defines properties, so no key can change a prototype. */
function withObjects(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withObjects);
  if (!(value instanceof Map)) return value;
  return Object.fromEntries(Array.from(value, ([key, each]) => [String(key), withObjects(each)]));
}
