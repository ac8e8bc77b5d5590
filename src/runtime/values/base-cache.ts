/** The texts of the bases that were used last. A busy instance needs its base for every event, long after its message has been forgotten. */
import type { JsonText } from '../../domain/base/stored-value.ts';
import { digestsOf, type Segment } from '../../domain/values/segments.ts';

/** Characters in all. */
const LENGTH_MAX = 33_554_432;

export class BaseCache {
  /** By the digests of their bytes, which compaction does not change. Least recently used first. */
  readonly #texts = new Map<string, JsonText>();
  #length = 0;

  get(base: Segment): JsonText | undefined {
    const key = digestsOf(base);
    const text = this.#texts.get(key);
    if (text !== undefined && this.#texts.delete(key)) this.#texts.set(key, text);
    return text;
  }

  set(base: Segment, text: JsonText): void {
    if (this.get(base) !== undefined) return;
    this.#texts.set(digestsOf(base), text);
    this.#length += text.length;
    for (const [key, oldest] of this.#texts) {
      if (this.#length <= LENGTH_MAX) return;
      this.#texts.delete(key);
      this.#length -= oldest.length;
    }
  }
}
