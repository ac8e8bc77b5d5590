/** An LRU cache of encoded ledger entries, bounded in bytes. A historical query is usually followed by others near it. */
import { ConclaveError } from '../../../domain/base/errors.ts';
import type { Entry } from '../../../domain/base/events.ts';
import { decodeEntry, newerEntry } from '../../../wire/encoding/entry.ts';
import { piecesOf, type Sequences, type PastSource } from './source.ts';

const BYTES_MAX = 67_108_864;

export type TakeEntry = (entry: Entry, sequence: number) => void;

export class EntryCache {
  readonly #source: PastSource;
  /** By sequence, least recently used first. */
  readonly #kept = new Map<number, Uint8Array>();
  #bytes = 0;

  constructor(source: PastSource) {
    this.#source = source;
  }

  /** Passes each entry from `from` to `to` to `take`, fetching only those not cached. They must exist. Throws `Shortened`. */
  async read({ from, to }: Sequences, take: TakeEntry): Promise<void> {
    let next = from;
    const use = (data: Uint8Array): void => {
      this.#keep(next, data);
      take(entryOf(data, next), next);
      next += 1;
    };
    while (next <= to) {
      const known = this.#kept.get(next);
      if (known !== undefined) use(known);
      else
        for await (const piece of piecesOf(this.#source, { from: next, to: this.#missingUpTo(next, to) }))
          piece.forEach(use);
    }
  }

  #missingUpTo(from: number, to: number): number {
    let end = from;
    while (end < to && !this.#kept.has(end + 1)) end += 1;
    return end;
  }

  /** Stores the entry as the most recently used. */
  #keep(sequence: number, data: Uint8Array): void {
    if (!this.#kept.delete(sequence)) this.#bytes += data.length;
    this.#kept.set(sequence, data);
    for (const [each, old] of this.#kept) {
      if (this.#bytes <= BYTES_MAX) break;
      this.#kept.delete(each);
      this.#bytes -= old.length;
    }
  }
}

export function entryOf(data: Uint8Array, sequence: number): Entry {
  const entry = decodeEntry(data);
  if (entry !== null) return entry;
  const newer = newerEntry(sequence, data);
  if (newer !== null) throw newer;
  throw new ConclaveError('LEDGER_BROKEN', `entry ${sequence} has an unknown version`);
}
