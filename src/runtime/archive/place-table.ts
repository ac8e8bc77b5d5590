/**
 * A multimap from 44-bit hashes to positive 32-bit numbers, in about ten bytes for each entry. Twelve bits of a hash choose a shard, and
 * so need no storage. Each shard is a table with linear probing that is resized by itself, so no operation touches all entries at once.
 */

export const SHARDS = 4_096;

interface Shard {
  /** Pairs of the other 32 bits of a hash, and a place. The place of a free pair is 0. */
  readonly pairs: Uint32Array;
  size: number;
}

/** The share of a shard that is in use after it has been resized, and at which it grows. */
const LOAD_MIN = 0.72;
const LOAD_MAX = 0.88;
const SPARE_PAIRS = 4;

export class PlaceTable {
  readonly #shards = new Map<number, Shard>();

  /** The size of its arrays. */
  get bytes(): number {
    let bytes = 0;
    for (const { pairs } of this.#shards.values()) bytes += pairs.byteLength;
    return bytes;
  }

  add(number: number, rest: number, place: number): void {
    let shard = this.#shards.get(number);
    if (shard === undefined || 2 * (shard.size + 1) > LOAD_MAX * shard.pairs.length) {
      shard = resized(shard);
      this.#shards.set(number, shard);
    }
    insert(shard.pairs, rest, place);
    shard.size += 1;
  }

  placesOf(number: number, rest: number): number[] {
    const places: number[] = [];
    const pairs = this.#shards.get(number)?.pairs;
    if (pairs === undefined) return places;
    for (let at = startOf(pairs, rest); pairs[at + 1] !== 0; at = after(pairs, at))
      if (pairs[at] === rest) places.push(pairs[at + 1] ?? 0);
    return places;
  }

  /** Removes the other entries, and frees their memory. It pauses after each shard with the number of entries that it has visited. */
  *retain(isKept: (place: number) => boolean): Generator<number, void> {
    for (const [number, shard] of this.#shards) {
      const { pairs, size } = shard;
      for (let at = 1; at < pairs.length; at += 2) {
        const place = pairs[at] ?? 0;
        if (place === 0 || isKept(place)) continue;
        pairs[at] = 0;
        shard.size -= 1;
      }
      // A freed pair would end a search early, so the rest must be inserted again before the pause.
      if (shard.size === 0) this.#shards.delete(number);
      else if (shard.size < size) this.#shards.set(number, resized(shard));
      yield size;
    }
  }
}

function resized({ pairs: old, size }: Shard = { pairs: new Uint32Array(0), size: 0 }): Shard {
  const pairs = new Uint32Array(2 * (Math.ceil(size / LOAD_MIN) + SPARE_PAIRS));
  for (let at = 0; at < old.length; at += 2) {
    const place = old[at + 1] ?? 0;
    if (place !== 0) insert(pairs, old[at] ?? 0, place);
  }
  return { pairs, size };
}

function insert(pairs: Uint32Array, rest: number, place: number): void {
  let at = startOf(pairs, rest);
  while (pairs[at + 1] !== 0) at = after(pairs, at);
  pairs[at] = rest;
  pairs[at + 1] = place;
}

/** Scaling keeps the entries roughly in the order of their hashes, so resizing reads and writes memory sequentially. */
function startOf({ length }: Uint32Array, rest: number): number {
  return 2 * Math.floor((rest * length) / 2 ** 33);
}

function after({ length }: Uint32Array, at: number): number {
  return at + 2 === length ? 0 : at + 2;
}
