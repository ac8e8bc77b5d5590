/**
 * Finds the keys with the largest totals in bounded memory, as a weighted Misra-Gries summary. When the table is full, every total
 * loses the median, which removes at least half of the keys. So a total is never too high, and is too low by at most the sum of all
 * amounts divided by half of `keysMax`.
 */
export class HeavyHitters<Label> {
  readonly #keysMax: number;
  readonly #entries = new Map<string, { readonly label: Label; total: number }>();
  #sum = 0;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  /** A key keeps its first label. */
  add(key: string, amount: number, label: Label): void {
    this.#sum += amount;
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.total += amount;
    else if (this.#entries.set(key, { label, total: amount }).size > this.#keysMax) this.#prune();
  }

  /** Multiplies all that was added so far, so that later amounts count for more. */
  fade(factor: number): void {
    this.#sum *= factor;
    for (const entry of this.#entries.values()) entry.total *= factor;
  }

  /** Largest first, each with its share of all amounts. */
  top(count: number): { readonly label: Label; readonly share: number }[] {
    return [...this.#entries.values()]
      .filter(({ total }) => total > 0)
      .sort((a, b) => b.total - a.total)
      .slice(0, count)
      .map(({ label, total }) => ({ label, share: total / this.#sum }));
  }

  #prune(): void {
    const totals = Float64Array.from(this.#entries.values(), ({ total }) => total).sort();
    const median = totals[totals.length >> 1] ?? 0;
    for (const [key, entry] of this.#entries) {
      entry.total -= median;
      if (entry.total <= 0) this.#entries.delete(key);
    }
  }
}
