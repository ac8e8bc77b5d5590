/**
 * Bounds the size that stored JSON text can reach when it is forwarded as JSON, without parsing it. Valid text is parsed and written
 * again, and grows only in its numbers. Invalid text is forwarded as a string, and grows by its escapes.
 */

/** The longest number that `JSON.stringify` writes. */
export const NUMBER_BYTES_MAX = 25;
/** The most that one code unit takes in a JSON string: a control character becomes `\u0000`. */
export const ESCAPED_BYTES_MAX = 6;
/** Without an exponent, only a number of at least this many digits can grow: by one digit, when it is rounded up. */
const ROUNDED_DIGITS_MIN = 16;
const [SPACE, QUOTE, BACKSLASH, LOWER_E] = [0x20, 0x22, 0x5c, 0x65];

export function forwardedBytesMax(json: Uint8Array): number {
  const words = wordsOf(json);
  let bytes = json.length + 2;
  let isInString = false;
  let isEscaped = false;
  for (let at = 0; at < json.length; at += 1) {
    if (isInString && !isEscaped) at = plainEnd(words, at);
    const byte = json[at] ?? SPACE;
    if (byte < SPACE) bytes += ESCAPED_BYTES_MAX - 1;
    else if (byte === QUOTE || byte === BACKSLASH) bytes += 1;
    else if (!isInString) bytes += isExponent(json, at) ? NUMBER_BYTES_MAX : 1 / ROUNDED_DIGITS_MIN;
    if (byte === QUOTE && !isEscaped) isInString = !isInString;
    isEscaped = isInString && byte === BACKSLASH && !isEscaped;
  }
  return bytes;
}

function isExponent(json: Uint8Array, at: number): boolean {
  const before = json[at - 1] ?? 0;
  return ((json[at] ?? 0) | 0x20) === LOWER_E && before >= 0x30 && before <= 0x39;
}

function plainEnd(words: DataView, from: number): number {
  const last = words.byteLength - 4;
  let at = from;
  while (at <= last && isPlainWord(words.getInt32(at, true))) at += 4;
  return at;
}

export function wordsOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** Whether none of these four bytes is a control character, a quote or a backslash. */
export function isPlainWord(word: number): boolean {
  // A subtraction sets the top bit of each byte that is below the subtrahend's.
  const borrows =
    (word - 0x20202020) | ((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101);
  return (borrows & ~word & 0x80808080) === 0;
}
