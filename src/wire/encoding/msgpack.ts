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
  return encodeInto(Buffer.allocUnsafeSlow(Math.ceil(1.1 * expectedBytes) + SCRATCH_BYTES), value);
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

/** Decodes without validation. Use it only for data that Conclave wrote and already checked, or that is only displayed. */
export function decodeTrusted(data: Uint8Array): unknown {
  // msgpackr renames the key `__proto__` in objects, but not in maps.
  const hasProtoKey = Buffer.from(data.buffer, data.byteOffset, data.length).includes(protoKey);
  return hasProtoKey ? withObjects(lossless.unpack(data)) : packr.unpack(data);
}

/** Converts every `Map` to an object. `fromEntries` defines properties, so no key can change a prototype. */
function withObjects(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withObjects);
  if (!(value instanceof Map)) return value;
  return Object.fromEntries(Array.from(value, ([key, each]) => [String(key), withObjects(each)]));
}
