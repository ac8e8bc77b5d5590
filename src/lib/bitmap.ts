/**
 * A set of dense, growing non-negative integers, such as task ordinals. Bits are stored in counted chunks of 1,024, after Roaring
 * bitmaps (Chambi, Lemire, Kaser, Godin: "Better bitmap performance with Roaring bitmaps", 2016). Sets are intersected chunk by
 * chunk; skipping a chunk costs one step for a single set, and 32 words for several.
 *
 * A chunk exists if and only if one of its bits is set.
 */

const CHUNK_BITS = 1024;
const WORD_BITS = 32;
const CHUNK_WORDS = CHUNK_BITS / WORD_BITS;
const noWords: readonly number[] = Array.from({ length: CHUNK_WORDS }, () => 0);

interface Chunk {
  /** Signed 32-bit integers. A typed array of this size would be allocated outside the heap, which is slow. */
  readonly words: number[];
  count: number;
}

export interface BitmapPage {
  /** How many numbers to skip. */
  readonly skip: number;
  /** Maximum number to return. */
  readonly take: number;
  readonly order: 'ascending' | 'descending';
  /** Start after this number, in the requested order. It need not be in the set. */
  readonly after?: number | undefined;
}

export class Bitmap {
  readonly #chunks = new Map<number, Chunk>();
  /** The last emptied chunk, kept for reuse so that a set that is often empty does not allocate. */
  #spare: Chunk | null = null;
  #count = 0;
  /** Bounds on the chunk indexes. They may be loose: see `bounds`. */
  #first = Infinity;
  #last = -1;

  get count(): number {
    return this.#count;
  }

  has(number: number): boolean {
    const chunk = this.#chunks.get(chunkOf(number));
    return chunk !== undefined && ((chunk.words[wordOf(number)] as number) & maskOf(number)) !== 0;
  }

  set(number: number): void {
    const index = chunkOf(number);
    this.#setIn(this.#chunks.get(index) ?? this.#add(index), number);
  }

  /** Sets each of the numbers whose mark is not 0, and resets the marks of those that were set already. */
  setMarked(numbers: ArrayLike<number>, marks: Uint8Array): void {
    let index = -1;
    let chunk: Chunk | undefined;
    for (let i = 0; i < marks.length; i += 1) {
      if (marks[i] === 0) continue;
      const number = numbers[i] as number;
      if (chunk === undefined || chunkOf(number) !== index) {
        index = chunkOf(number);
        chunk = this.#chunks.get(index) ?? this.#add(index);
      }
      if (!this.#setIn(chunk, number)) marks[i] = 0;
    }
  }

  /** Sets every number of the chunk with this index. */
  fill(index: number): void {
    const chunk = this.#chunks.get(index) ?? this.#add(index);
    chunk.words.fill(-1);
    this.#count += CHUNK_BITS - chunk.count;
    chunk.count = CHUNK_BITS;
  }

  clear(number: number): void {
    const index = chunkOf(number);
    const chunk = this.#chunks.get(index);
    if (chunk === undefined) return;
    const word = wordOf(number);
    const before = chunk.words[word] as number;
    const mask = maskOf(number);
    if ((before & mask) === 0) return;
    chunk.words[word] = before & ~mask;
    chunk.count -= 1;
    this.#count -= 1;
    if (chunk.count === 0) this.#remove(index, chunk);
  }

  /** Sets the numbers that all of these sets have. */
  setCommon(sets: readonly Bitmap[]): void {
    const { first, last } = boundsOf(sets, true);
    for (let index = first; index <= last; index += 1) {
      const chunks = chunksIn(sets, index);
      if (chunks === null) continue;
      const chunk = this.#chunks.get(index) ?? this.#add(index);
      const before = chunk.count;
      chunk.count = 0;
      for (let word = 0; word < CHUNK_WORDS; word += 1) {
        let common = -1;
        for (const { words } of chunks) common &= words[word] as number;
        chunk.words[word] = (chunk.words[word] as number) | common;
        chunk.count += bitsIn(chunk.words[word] as number);
      }
      this.#count += chunk.count - before;
      if (chunk.count === 0) this.#remove(index, chunk);
    }
  }

  /** Clears the numbers that the other set has. */
  clearAll(other: Bitmap): void {
    for (const [index, { words }] of other.#chunks) {
      const chunk = this.#chunks.get(index);
      if (chunk === undefined) continue;
      for (let word = 0; word < CHUNK_WORDS; word += 1) {
        const common = (chunk.words[word] as number) & (words[word] as number);
        chunk.words[word] = (chunk.words[word] as number) & ~common;
        chunk.count -= bitsIn(common);
        this.#count -= bitsIn(common);
      }
      if (chunk.count === 0) this.#remove(index, chunk);
    }
  }

  /** How many of its numbers are less than this one. */
  countBelow(number: number): number {
    const last = chunkOf(number);
    let count = 0;
    for (const [index, chunk] of this.#chunks) if (index < last) count += chunk.count;
    for (const each of numbersIn([this], last, true)) if (each < number) count += 1;
    return count;
  }

  /** The smallest number, or null if the set is empty. */
  first(): number | null {
    return select([this], { skip: 0, take: 1, order: 'ascending' })[0] ?? null;
  }

  /** For `select` and `countOf`. */
  chunk(index: number): Chunk | undefined {
    return this.#chunks.get(index);
  }

  /** The range of chunk indexes. If the set is empty, `first` is greater than `last`. */
  bounds(): { readonly first: number; readonly last: number } {
    // Tightened lazily rather than on each removal, since old chunks empty one after another.
    while (this.#first <= this.#last && !this.#chunks.has(this.#first)) this.#first += 1;
    while (this.#last >= this.#first && !this.#chunks.has(this.#last)) this.#last -= 1;
    return { first: this.#first, last: this.#last };
  }

  /** Returns whether the number is new. */
  #setIn(chunk: Chunk, number: number): boolean {
    const word = wordOf(number);
    const before = chunk.words[word] as number;
    const mask = maskOf(number);
    if ((before & mask) !== 0) return false;
    chunk.words[word] = before | mask;
    chunk.count += 1;
    this.#count += 1;
    return true;
  }

  #add(index: number): Chunk {
    const chunk = this.#spare ?? { words: noWords.slice(), count: 0 };
    this.#spare = null;
    this.#chunks.set(index, chunk);
    this.#first = Math.min(this.#first, index);
    this.#last = Math.max(this.#last, index);
    return chunk;
  }

  #remove(index: number, chunk: Chunk): void {
    this.#chunks.delete(index);
    this.#spare = chunk;
    if (this.#count > 0) return;
    this.#first = Infinity;
    this.#last = -1;
  }
}

/** A page of the intersection. `sets` must not be empty. */
export function select(sets: readonly Bitmap[], selection: BitmapPage): number[] {
  const { take, order, after } = selection;
  const isUp = order === 'ascending';
  const found: number[] = [];
  let { skip } = selection;
  const { first, last } = boundsOf(sets, isUp, after);
  const step = isUp ? 1 : -1;
  for (let index = isUp ? first : last; index >= first && index <= last; index += step) {
    if (found.length >= take) break;
    const isCut = after !== undefined && index === chunkOf(after);
    const whole = isCut ? null : countIn(sets, index);
    if (whole !== null && skip >= whole) {
      skip -= whole;
      continue;
    }
    for (const number of numbersIn(sets, index, isUp)) {
      if (isCut && (isUp ? number <= after : number >= after)) continue;
      if (skip > 0) skip -= 1;
      else if (found.push(number) >= take) break;
    }
  }
  return found;
}

/** A new set with the intersection of `sets`, and all of `other`. */
export function unionWith(sets: readonly Bitmap[], other: Bitmap): Bitmap {
  const union = new Bitmap();
  union.setCommon(sets);
  union.setCommon([other]);
  return union;
}

/** The size of the intersection. `sets` must not be empty. */
export function countOf(sets: readonly Bitmap[]): number {
  const [only] = sets;
  if (sets.length === 1 && only !== undefined) return only.count;
  let count = 0;
  const { first, last } = boundsOf(sets, true);
  for (let index = first; index <= last; index += 1) count += countIn(sets, index);
  return count;
}

/** The range of chunks that may hold common numbers after `after`. If there is none, `first` is greater than `last`. */
function boundsOf(
  sets: readonly Bitmap[],
  isUp: boolean,
  after?: number,
): { readonly first: number; readonly last: number } {
  let first = 0;
  let last = Infinity;
  for (const set of sets) {
    const bounds = set.bounds();
    first = Math.max(first, bounds.first);
    last = Math.min(last, bounds.last);
  }
  if (after !== undefined && isUp) first = Math.max(first, chunkOf(after));
  if (after !== undefined && !isUp) last = Math.min(last, chunkOf(after));
  return { first, last };
}

function countIn(sets: readonly Bitmap[], index: number): number {
  if (sets.length === 1) return sets[0]?.chunk(index)?.count ?? 0;
  const chunks = chunksIn(sets, index);
  if (chunks === null) return 0;
  // A full chunk does not affect the intersection.
  const [one, two, ...others] = chunks.filter(({ count }) => count < CHUNK_BITS);
  if (one === undefined) return CHUNK_BITS;
  if (two === undefined) return one.count;
  let count = 0;
  for (let word = 0; word < CHUNK_WORDS; word += 1) {
    let bits = (one.words[word] as number) & (two.words[word] as number);
    for (const other of others) bits &= other.words[word] as number;
    count += bitsIn(bits);
  }
  return count;
}

function* numbersIn(sets: readonly Bitmap[], index: number, isUp: boolean): Iterable<number> {
  const chunks = chunksIn(sets, index);
  if (chunks === null) return;
  for (let step = 0; step < CHUNK_WORDS; step += 1) {
    const word = isUp ? step : CHUNK_WORDS - 1 - step;
    const base = index * CHUNK_BITS + word * WORD_BITS;
    let rest = -1;
    for (const { words } of chunks) rest &= words[word] as number;
    while (rest !== 0) {
      const bit = isUp ? lowestIn(rest) : highestIn(rest);
      rest &= ~(1 << bit);
      yield base + bit;
    }
  }
}

/** Each set's chunk at this index, or null if any set has none. */
function chunksIn(sets: readonly Bitmap[], index: number): Chunk[] | null {
  const chunks: Chunk[] = [];
  for (const set of sets) {
    const chunk = set.chunk(index);
    if (chunk === undefined) return null;
    chunks.push(chunk);
  }
  return chunks;
}

export function chunkOf(number: number): number {
  return Math.floor(number / CHUNK_BITS);
}

/** A bitwise operator keeps the lowest bits of any safe integer, and is far cheaper than `%` on one that is held as a float. */
function wordOf(number: number): number {
  return (number & (CHUNK_BITS - 1)) >>> 5;
}

function maskOf(number: number): number {
  return 1 << (number & (WORD_BITS - 1));
}

function lowestIn(word: number): number {
  return WORD_BITS - 1 - Math.clz32(word & -word);
}

function highestIn(word: number): number {
  return WORD_BITS - 1 - Math.clz32(word);
}

/** Set bits of a word: Warren, "Hacker's Delight", §5-1. */
function bitsIn(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
