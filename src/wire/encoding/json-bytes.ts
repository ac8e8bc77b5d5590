/**
 * Writes the JSON of a value that has long strings, such as prompts, straight into UTF-8. The bytes equal those of `JSON.stringify`,
 * which takes twice as long for text beyond Latin-1 (half as long for ASCII), and builds a string that is only encoded again.
 */
import { ESCAPED_BYTES_MAX, isPlainWord, wordsOf } from './json-growth.ts';

/** A shorter string is left to `JSON.stringify`. */
export const LONG_STRING_LENGTH_MIN = 2_048;
/** Code units that are encoded and escaped at a time. */
const SLICE_LENGTH = 16_384;
/** Holds the largest default message. */
const OUTPUT_BYTES = 655_360;

/** By byte: its escape sequence, if it needs one. */
const escapes = Array.from({ length: 256 }, (_, byte) => {
  const escaped = JSON.stringify(String.fromCharCode(byte)).slice(1, -1);
  return escaped.length > 1 ? Buffer.from(escaped) : null;
});
const slice = Buffer.allocUnsafeSlow(3 * (SLICE_LENGTH + 1));
const sliceWords = wordsOf(slice);
const reused = Buffer.allocUnsafeSlow(OUTPUT_BYTES);

/** `value` must be plain data. */
export function hasLongString(value: unknown): boolean {
  if (typeof value === 'string') return value.length >= LONG_STRING_LENGTH_MIN;
  if (typeof value !== 'object' || value === null) return false;
  return (Array.isArray(value) ? value : Object.values(value)).some(hasLongString);
}

/** All writers share one buffer, because many short-lived buffers cause full garbage collections. */
export class JsonWriter {
  #output = reused;
  #length = 0;

  /** The bytes are valid until another writer is used. `value` must be plain data, and so without lone surrogates. */
  bytesOf(value: unknown): Uint8Array {
    const start = this.#length;
    this.#value(value);
    return this.#output.subarray(start, this.#length);
  }

  #value(value: unknown): void {
    if (!hasLongString(value)) this.#write(JSON.stringify(value));
    else if (typeof value === 'string') this.#string(value);
    else this.#container(value as object);
  }

  #container(container: object): void {
    const isList = Array.isArray(container);
    let before = isList ? '[' : '{';
    for (const [key, value] of Object.entries(container)) {
      this.#write(isList ? before : `${before}${JSON.stringify(key)}:`);
      this.#value(value);
      before = ',';
    }
    this.#write(isList ? ']' : '}');
  }

  #string(text: string): void {
    this.#write('"');
    for (let from = 0; from < text.length;) {
      let to = from + SLICE_LENGTH;
      if ((text.codePointAt(to - 1) ?? 0) > 0xffff) to += 1;
      const part = text.slice(from, to);
      this.#reserve(ESCAPED_BYTES_MAX * part.length);
      this.#length = escapeSlice(slice.write(part), this.#output, this.#length);
      from = to;
    }
    this.#write('"');
  }

  #write(json: string): void {
    this.#reserve(3 * json.length);
    this.#length += this.#output.write(json, this.#length);
  }

  #reserve(bytes: number): void {
    if (this.#length + bytes <= this.#output.length) return;
    const larger = Buffer.allocUnsafeSlow(2 * (this.#length + bytes));
    this.#output.copy(larger, 0, 0, this.#length);
    this.#output = larger;
  }
}

/** Copies the first `count` bytes of `slice` to `output` at `start`, escaped. Returns where they end. */
function escapeSlice(count: number, output: Buffer, start: number): number {
  const words = wordsOf(output);
  let to = start;
  for (let from = 0; from < count; from += 1) {
    for (; from + 4 < count; from += 4, to += 4) {
      const word = sliceWords.getInt32(from, true);
      if (!isPlainWord(word)) break;
      words.setInt32(to, word, true);
    }
    const byte = slice[from] ?? 0;
    const escaped = escapes[byte];
    if (escaped) for (let i = 0; i < escaped.length; i += 1) output[to++] = escaped[i] ?? 0;
    else output[to++] = byte;
  }
  return to;
}
