/** Finds given texts among those of a block by their bytes, so that a scan decodes none. */
import { bytesAt, columnAt, ColumnDecoder, lengthAt } from '../../../lib/number-columns.ts';

export class TextSet {
  /** By length, and then by the hash of the bytes. */
  readonly #wanted: (Map<number, Uint8Array[]> | undefined)[] = [];
  readonly #lengths = new ColumnDecoder();
  #found = new Uint8Array(128);

  constructor(texts: Iterable<string>) {
    for (const text of texts) {
      const bytes = Buffer.from(text);
      const ofLength = (this.#wanted[bytes.length] ??= new Map<number, Uint8Array[]>());
      ofLength.getOrInsert(hashOf(bytes, 0, bytes.length), []).push(bytes);
    }
  }

  /**
   * `at` is the offset of a column of lengths, which the bytes follow. Returns 1 for each of those texts that is in the set and 0 for
   * the others, or null if none is. The next call overwrites the result.
   */
  among(data: Uint8Array, at: number): Uint8Array | null {
    const [count, lengths] = [lengthAt(data, at), this.#lengths.decode(data, at)];
    if (count > this.#found.length) this.#found = new Uint8Array(2 * count);
    let hasAny = false;
    for (let i = 0, from = bytesAt(columnAt(data, 1, at)); i < count; i += 1) {
      const length = lengths[i] as number;
      const has = this.#has(data, from, length);
      this.#found[i] = Number(has);
      hasAny ||= has;
      from += length;
    }
    return hasAny ? this.#found : null;
  }

  #has(data: Uint8Array, from: number, length: number): boolean {
    const candidates = this.#wanted[length]?.get(hashOf(data, from, length));
    if (candidates === undefined) return false;
    for (const bytes of candidates) {
      let i = 0;
      while (i < length && bytes[i] === data[from + i]) i += 1;
      if (i === length) return true;
    }
    return false;
  }
}

function hashOf(data: Uint8Array, from: number, length: number): number {
  let hash = 0;
  for (let i = from; i < from + length; i += 1) hash = (hash * 31 + (data[i] as number)) & 0xffffff;
  return hash;
}
