/**
 * A multimap from 44-bit hashes to positive 31-bit numbers, in about ten bytes for each entry. Twelve bits of a hash choose a shard, and
 * so need no storage. Each shard is a table with linear probing that is resized by itself, so no operation touches all entries at once.
 *
 * In a large table, each insertion would miss the processor's caches. So new entries wait in a buffer of their shard, and are inserted
 * together when that is full or the shard is read.
 */

export const SHARDS = 4_096;

interface Shard {
  /** Pairs of the other 32 bits of a hash, and a place. The place of a free pair is 0. Signed numbers need no boxing in V8. */
  readonly pairs: Int32Array;
  size: number;
}

/** The share of a shard that is in use after it has been resized, and at which it grows. */
const LOAD_MIN = 0.72;
const LOAD_MAX = 0.88;
const LOAD_RESERVED = 0.8;
const SPARE_PAIRS = 4;
/** A table buffers its insertions from this many entries on, and then this many for each shard. The buffers take 16 MiB. */
export const BUFFERED_FROM = 1_000_000;
const BUFFER_PAIRS = 512;
const empty: Shard = { pairs: new Int32Array(0), size: 0 };

export class PlaceTable {
  readonly #shards = new Map<number, Shard>();
  #size = 0;
  /** The number of entries for which space was last reserved. */
  #reserved = 0;
  /** The pairs that wait for each shard, and their number. Null while the table is small. */
  #buffers: { readonly pairs: Int32Array; readonly sizes: Uint16Array } | null = null;

  /** Whether far fewer entries have come than were expected. `retain` frees their space. */
  get isOversized(): boolean {
    return LOAD_RESERVED * (this.#size + SHARDS) < LOAD_MIN * this.#reserved;
  }

  /** The size of its arrays. */
  get bytes(): number {
    let bytes = this.#buffers?.pairs.byteLength ?? 0;
    for (const { pairs } of this.#shards.values()) bytes += pairs.byteLength;
    return bytes;
  }

  /** Reserves space for this many more entries, since growing in small steps would copy each of them five times. It pauses like `retain`. */
  *reserve(entries: number): Generator<number, void> {
    if (entries < SHARDS) return;
    this.#reserved = this.#size + entries;
    const wanted = this.#reserved / SHARDS;
    for (let number = 0; number < SHARDS; number += 1) {
      const shard = this.#shards.get(number) ?? empty;
      if (2 * wanted <= LOAD_MAX * shard.pairs.length) continue;
      this.#shards.set(number, resized(shard, wanted));
      yield wanted;
    }
  }

  add(number: number, rest: number, place: number): void {
    this.#size += 1;
    if (this.#size < BUFFERED_FROM) {
      insert(this.#grown(number, 1), rest, place);
      return;
    }
    this.#buffers ??= { pairs: new Int32Array(2 * SHARDS * BUFFER_PAIRS), sizes: new Uint16Array(SHARDS) };
    const { pairs, sizes } = this.#buffers;
    const size = sizes[number] ?? 0;
    const at = 2 * (number * BUFFER_PAIRS + size);
    pairs[at] = rest;
    pairs[at + 1] = place;
    sizes[number] = size + 1;
    if (size + 1 === BUFFER_PAIRS) this.#flush(number);
  }

  placesOf(number: number, rest: number): number[] {
    this.#flush(number);
    const places: number[] = [];
    const pairs = this.#shards.get(number)?.pairs;
    if (pairs === undefined) return places;
    for (let at = startOf(pairs, rest); pairs[at + 1] !== 0; at = after(pairs, at))
      if (pairs[at] === rest) places.push(pairs[at + 1] ?? 0);
    return places;
  }

  /** Removes the other entries, and frees their memory. It pauses after each shard with the number of entries that it has visited. */
  *retain(isKept: (place: number) => boolean): Generator<number, void> {
    this.#reserved = 0;
    for (let number = 0; number < SHARDS; number += 1) {
      this.#flush(number);
      const shard = this.#shards.get(number);
      if (shard === undefined) continue;
      const { pairs, size } = shard;
      for (let at = 1; at < pairs.length; at += 2) {
        const place = pairs[at] ?? 0;
        if (place === 0 || isKept(place)) continue;
        pairs[at] = 0;
        shard.size -= 1;
        this.#size -= 1;
      }
      // A freed pair would end a search early, so the rest must be inserted again before the pause.
      if (shard.size === 0) this.#shards.delete(number);
      else this.#shards.set(number, resized(shard));
      yield size;
    }
  }

  #flush(number: number): void {
    if (this.#buffers === null) return;
    const { pairs, sizes } = this.#buffers;
    const size = sizes[number] ?? 0;
    if (size === 0) return;
    const target = this.#grown(number, size);
    const start = 2 * number * BUFFER_PAIRS;
    for (let at = start; at < start + 2 * size; at += 2) insert(target, pairs[at] ?? 0, pairs[at + 1] ?? 0);
    sizes[number] = 0;
  }

  /** Counts this many more entries in the shard, and returns its pairs, into which the caller must insert them. */
  #grown(number: number, added: number): Int32Array {
    let shard = this.#shards.get(number) ?? empty;
    const size = shard.size + added;
    if (2 * size > LOAD_MAX * shard.pairs.length) {
      shard = resized({ pairs: shard.pairs, size });
      this.#shards.set(number, shard);
    }
    shard.size = size;
    return shard.pairs;
  }
}

function resized({ pairs: old, size }: Shard, reserved = 0): Shard {
  const pairs = new Int32Array(
    2 * (Math.ceil(Math.max(size / LOAD_MIN, reserved / LOAD_RESERVED)) + SPARE_PAIRS),
  );
  // This takes the page faults now. The first index record would otherwise meet those of all shards at once.
  pairs.fill(0);
  for (let at = 0; at < old.length; at += 2) {
    const place = old[at + 1] ?? 0;
    if (place !== 0) insert(pairs, old[at] ?? 0, place);
  }
  return { pairs, size };
}

function insert(pairs: Int32Array, rest: number, place: number): void {
  let at = startOf(pairs, rest);
  while (pairs[at + 1] !== 0) at = after(pairs, at);
  pairs[at] = rest;
  pairs[at + 1] = place;
}

/** Scaling keeps the entries roughly in the order of their hashes, so resizing reads and writes memory sequentially. */
function startOf({ length }: Int32Array, rest: number): number {
  return (((rest >>> 0) * length) / 2 ** 33) << 1;
}

function after({ length }: Int32Array, at: number): number {
  return at + 2 === length ? 0 : at + 2;
}
