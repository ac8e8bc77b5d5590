/** Scans MessagePack without decoding it. Its values lie in sequence regardless of nesting, so one pass is enough. */
import { isUtf8 } from 'node:buffer';

/** Where a value lies, with its header. */
interface Span {
  readonly start: number;
  readonly end: number;
}

const SCANNED_BYTES_MAX = 128;
/** First bytes of the binary and string types, each followed by those of its two wider forms. */
const [BIN_8, STR_8] = [0xc4, 0xd9];
const shortString = Buffer.from('\xa4null', 'latin1');

/** By a value's first byte: the size of its length field, and the number of further bytes that the length does not count. */
const lengthBytes = byFirstByte([
  0, 0, 0, 0, 1, 2, 4, 1, 2, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 4, 0, 0, 0, 0,
]);
const otherBytes = byFirstByte([
  0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17, 0, 0, 0, 2, 4, 2, 4,
]);

/**
 * Builds a 256-entry table with these numbers for 0xc0 to 0xdf and 0 elsewhere. A 32-entry table would be read out of bounds for
 * most values, which makes the whole check 16 times slower.
 */
function byFirstByte(numbers: readonly number[]): Uint8Array {
  const table = new Uint8Array(256);
  table.set(numbers, 0xc0);
  return table;
}

/** Whether every string is valid UTF-8, which the decoder does not check. `data` must be well-formed MessagePack. */
export function hasOnlyUtf8(data: Uint8Array): boolean {
  let at = 0;
  while (at < data.length) {
    const first = data[at] ?? 0;
    at += 1;
    const isShortText = first >= 0xa0 && first < 0xc0;
    let length = isShortText ? first - 0xa0 : 0;
    for (let left = lengthBytes[first] ?? 0; left > 0; left -= 1) {
      length = length * 256 + (data[at] ?? 0);
      at += 1;
    }
    const end = at + length + (otherBytes[first] ?? 0);
    const isText = isShortText || (first >= 0xd9 && first <= 0xdb);
    if (isText && !isUtf8Between(data, at, end)) return false;
    at = end;
  }
  return true;
}

/** A copy in which each string of at least `bytesMin` bytes is replaced by a short one. `data` may be malformed. */
export function withoutLongStrings(data: Uint8Array, bytesMin: number): Uint8Array {
  const parts: Uint8Array[] = [];
  let from = 0;
  for (const { start, end } of spansIn(data, STR_8, bytesMin)) {
    parts.push(data.subarray(from, start), shortString);
    from = end;
  }
  return from === 0 ? data : Buffer.concat([...parts, data.subarray(from)]);
}

/** Turns each binary value into a string with the same bytes, in place. Their headers differ only in the first byte. */
export function retagBinaryAsStrings(data: Uint8Array): void {
  for (const { start } of spansIn(data, BIN_8, 0)) data[start] = (data[start] ?? 0) + STR_8 - BIN_8;
}

function spansIn(data: Uint8Array, narrowest: number, bytesMin: number): Span[] {
  const spans: Span[] = [];
  for (let start = 0; start < data.length;) {
    const first = data[start] ?? 0;
    const from = start + 1 + (lengthBytes[first] ?? 0);
    let length = first >= 0xa0 && first < 0xc0 ? first - 0xa0 : 0;
    for (let at = start + 1; at < from; at += 1) length = length * 256 + (data[at] ?? 0);
    const end = from + length + (otherBytes[first] ?? 0);
    const isWanted = first >= narrowest && first <= narrowest + 2 && length >= bytesMin;
    if (isWanted && end <= data.length) spans.push({ start, end });
    start = end;
  }
  return spans;
}

/** Most strings are short and ASCII, and scanning those costs less than a native call. */
function isUtf8Between(data: Uint8Array, from: number, end: number): boolean {
  let at = from;
  if (end - from <= SCANNED_BYTES_MAX) while (at < end && (data[at] ?? 0) < 0x80) at += 1;
  return at === end || isUtf8(data.subarray(at, end));
}

/**
 * Whether the lengths in a MessagePack message are possible for its size. The decoder allocates a list as soon as it reads the
 * length, so a few bytes of nested headers could otherwise claim gigabytes.
 */
export function hasPossibleLengths(data: Uint8Array): boolean {
  let items = 0;
  let at = 0;
  while (at < data.length) {
    const first = data[at] ?? 0;
    const isContainer = first >= 0xdc && first <= 0xdf;
    const fieldBytes = (isContainer ? otherBytes[first] : lengthBytes[first]) ?? 0;
    let length = first >= 0xa0 && first < 0xc0 ? first - 0xa0 : 0;
    for (let i = 1; i <= fieldBytes; i += 1) length = length * 256 + (data[at + i] ?? 0);
    at += 1 + fieldBytes;
    if (isContainer) items += length;
    else at += length + (otherBytes[first] ?? 0);
  }
  return at === data.length && items <= data.length;
}

const [FLOAT_64, NIL, FALSE, TRUE] = [0xcb, 0xc0, 0xc2, 0xc3];
/** msgpackr writes `undefined` as this byte and two zeros. */
const FIXEXT_1 = 0xd4;
/** First bytes of the integers of up to 32 bits, which are safe whatever their value. */
const narrowIntegers = [0xcc, 0xcd, 0xce, 0xd0, 0xd1, 0xd2];
const isPlainScalar = new Uint8Array(256).fill(1, 0, 0x80).fill(1, 0xe0);
for (const first of [NIL, FALSE, TRUE, ...narrowIntegers]) isPlainScalar[first] = 1;
const protoName = Buffer.from('__proto__');

/**
 * Whether the bytes are one well-formed value that decodes to plain data as it is: at most `depthMax` levels of lists and maps with string
 * keys, valid UTF-8, and finite numbers. Nearly every message is, and then needs no checked copy. `data` may be malformed. False means
 * only that the slower path must decide.
 *
 * A field of the outermost map may also be `undefined`, which `decodeChecked` drops. Every request of the SDK has such a field.
 */
export function isPlainMsgpack(data: Uint8Array, depthMax: number): boolean {
  // For each open container, the number of values that it still lacks. That of a map is negative, and even before a key.
  const outer: number[] = [];
  let lacking = 1;
  let at = 0;
  while (at < data.length) {
    const first = data[at] ?? 0;
    const isKey = lacking < 0 && (lacking & 1) === 0;
    const isInOutermostMap = lacking < 0 && outer.length === 1;
    lacking -= Math.sign(lacking);
    at += 1;
    const isText = (first >= 0xa0 && first < 0xc0) || (first >= STR_8 && first <= STR_8 + 2);
    const isContainer = (first >= 0x80 && first < 0xa0) || (first >= 0xdc && first <= 0xdf);
    if (isKey && !isText) return false;
    if (isText || isContainer) {
      let length = first < 0xc0 ? first & (isText ? 0x1f : 0x0f) : 0;
      for (let left = (isText ? lengthBytes : otherBytes)[first] ?? 0; left > 0; left -= 1, at += 1)
        length = length * 256 + (data[at] ?? 0);
      if (at + length > data.length) return false;
      if (isText) {
        if (!isUtf8Between(data, at, at + length) || (isKey && isProtoName(data, at, length))) return false;
        at += length;
      } else {
        if (outer.push(lacking) > depthMax) return false;
        lacking = first < 0x90 || first >= 0xde ? 0 - 2 * length : length;
      }
    } else if (first === FLOAT_64 ? isOrdinaryFloat(data, at) : isPlainScalar[first] === 1)
      at += otherBytes[first] ?? 0;
    else if (isInOutermostMap && first === FIXEXT_1 && data[at] === 0 && data[at + 1] === 0) at += 2;
    else return false;
    while (lacking === 0 && outer.length > 0) lacking = outer.pop() ?? 0;
    if (lacking === 0) return at === data.length;
  }
  return false;
}

/** msgpackr renames this key. */
function isProtoName(data: Uint8Array, at: number, length: number): boolean {
  return (
    length === protoName.length &&
    data[at] === protoName[0] &&
    protoName.equals(data.subarray(at, at + length))
  );
}

/** The first byte rules out an infinity, NaN and −0, together with a few numbers of extreme size. */
function isOrdinaryFloat(data: Uint8Array, at: number): boolean {
  const first = data[at] ?? 0;
  return first !== 0x80 && (first & 0x7f) !== 0x7f;
}
