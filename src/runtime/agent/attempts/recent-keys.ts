/**
 * Remembers the keys that were added last: at least `atLeast` of them, and at most twice as many.
 *
 * There are two sets, and the older one is dropped as a whole. One set that lost its oldest key with each new one would be
 * slow: V8 keeps the places of deleted keys for a while, and walks over all of them to find the oldest key.
 */
export class RecentKeys {
  readonly #atLeast: number;
  #latest = new Set<string>();
  #before: ReadonlySet<string> = new Set();

  constructor(atLeast: number) {
    this.#atLeast = atLeast;
  }

  add(key: string): void {
    if (this.#latest.size === this.#atLeast) {
      this.#before = this.#latest;
      this.#latest = new Set();
    }
    this.#latest.add(key);
  }

  has(key: string): boolean {
    return this.#latest.has(key) || this.#before.has(key);
  }
}
