/**
 * Lists of numbers in one buffer. Whole numbers are stored as their distance from the least, in as few bytes as the greatest distance
 * needs, so a list of equal numbers takes only its header. Any other list takes eight bytes for each number.
 *
 * The layout of a list: its length (4 bytes), the width of a number (1), the least number (8), and then the lowest byte of every number,
 * the next byte of every number, and so on. Multi-byte fields are little-endian.
 */

const HEADER_BYTES = 13;
const WHOLE_WIDTH_MAX = 6;
const FLOAT_WIDTH = 8;

/** A list of bytes is stored as it is, so that `bytesAt` finds it. */
export type NumberColumn = readonly number[] | Uint8Array;

const float = new DataView(new ArrayBuffer(FLOAT_WIDTH));

export function encodeNumberColumns(columns: readonly NumberColumn[]): Uint8Array {
  const framed = columns.map((numbers) => ({ numbers, ...frameOf(numbers) }));
  const size = framed.reduce((sum, { numbers, width }) => sum + HEADER_BYTES + numbers.length * width, 0);
  const data = new Uint8Array(size);
  const view = new DataView(data.buffer);
  let at = 0;
  for (const { numbers, width, least } of framed) {
    const { length } = numbers;
    view.setUint32(at, length, true);
    view.setUint8(at + 4, width);
    view.setFloat64(at + 5, least, true);
    at += HEADER_BYTES;
    for (let i = 0; i < length; i += 1) {
      const number = numbers[i] as number;
      if (width === FLOAT_WIDTH) view.setFloat64(at + i * width, number, true);
      else
        for (let byte = 0, rest = number - least; byte < width; byte += 1, rest = Math.floor(rest / 256))
          data[at + byte * length + i] = rest % 256;
    }
    at += length * width;
  }
  return data;
}

/** The offset of the list with this number, counted from the one at `from`. */
export function columnAt(data: Uint8Array, number: number, from = 0): number {
  let at = from;
  for (let i = 0; i < number; i += 1) at += HEADER_BYTES + lengthAt(data, at) * (data[at + 4] as number);
  return at;
}

export function lengthAt(data: Uint8Array, at: number): number {
  return (
    (data[at] as number) |
    ((data[at + 1] as number) << 8) |
    ((data[at + 2] as number) << 16) |
    ((data[at + 3] as number) << 24)
  );
}

/** The offset of the first byte of a list that was given as bytes. */
export function bytesAt(at: number): number {
  return at + HEADER_BYTES;
}

/** Decodes lists into one array, which each call overwrites. The array may be longer than the list. */
export class ColumnDecoder {
  #numbers = new Float64Array(128);

  decode(data: Uint8Array, at: number): Float64Array {
    const [length, width] = [lengthAt(data, at), data[at + 4] as number];
    if (length > this.#numbers.length) this.#numbers = new Float64Array(2 * length);
    const numbers = this.#numbers;
    let from = at + HEADER_BYTES;
    if (width === FLOAT_WIDTH) {
      for (let i = 0; i < length; i += 1) numbers[i] = floatAt(data, from + i * width);
      return numbers;
    }
    const least = floatAt(data, at + 5);
    if (width === 0) return numbers.fill(least, 0, length);
    for (let i = 0; i < length; i += 1) numbers[i] = least + (data[from + i] as number);
    for (let byte = 1, scale = 256; byte < width; byte += 1, scale *= 256) {
      from += length;
      for (let i = 0; i < length; i += 1)
        numbers[i] = (numbers[i] as number) + (data[from + i] as number) * scale;
    }
    return numbers;
  }
}

/** The number of a list in which all are the same whole number. Otherwise null. */
export function constantAt(data: Uint8Array, at: number): number | null {
  return data[at + 4] === 0 ? floatAt(data, at + 5) : null;
}

/** One number of a list. */
export function numberAt(data: Uint8Array, at: number, index: number): number {
  const [length, width, from] = [lengthAt(data, at), data[at + 4] as number, at + HEADER_BYTES];
  if (width === FLOAT_WIDTH) return floatAt(data, from + index * width);
  let distance = 0;
  for (let byte = width - 1; byte >= 0; byte -= 1)
    distance = distance * 256 + (data[from + byte * length + index] as number);
  return floatAt(data, at + 5) + distance;
}

function floatAt(data: Uint8Array, at: number): number {
  for (let byte = 0; byte < FLOAT_WIDTH; byte += 1) float.setUint8(byte, data[at + byte] as number);
  return float.getFloat64(0, true);
}

function frameOf(numbers: NumberColumn): { readonly least: number; readonly width: number } {
  if (numbers instanceof Uint8Array) return { least: 0, width: 1 };
  let [least, greatest] = [numbers[0] ?? 0, numbers[0] ?? 0];
  for (const number of numbers) {
    if (!Number.isSafeInteger(number)) return { least: 0, width: FLOAT_WIDTH };
    least = Math.min(least, number);
    greatest = Math.max(greatest, number);
  }
  let width = 0;
  while (greatest - least >= 256 ** width) width += 1;
  return { least, width: width > WHOLE_WIDTH_MAX ? FLOAT_WIDTH : width };
}
