/** Small parts of segments that will be read again after their message has left the cache. */
import type { Reference } from '../../domain/base/stored-value.ts';

export const CACHED_PART_BYTES_MAX = 1_024;
/** The size of each of the two generations. When the young one is full, it replaces the old one. */
const GENERATION_BYTES = 4_194_304;
/** What an entry takes beside its data. */
const ENTRY_BYTES = 100;

/** A part is kept under its digest, which compaction does not change. It is a Latin-1 string, because a slice would retain its message. */
export class PartCache {
  #young = new Map<string, string>();
  #old = new Map<string, string>();
  #youngBytes = 0;

  get({ hash }: Reference): Uint8Array | undefined {
    const text = this.#young.get(hash) ?? this.#old.get(hash);
    return text === undefined ? undefined : Buffer.from(text, 'latin1');
  }

  /** `data` must match the part's digest. */
  set({ hash }: Reference, data: Uint8Array): void {
    if (this.#youngBytes > GENERATION_BYTES) {
      this.#old = this.#young;
      this.#young = new Map();
      this.#youngBytes = 0;
    }
    this.#young.set(hash, Buffer.from(data).toString('latin1'));
    this.#youngBytes += ENTRY_BYTES + data.length;
  }
}
