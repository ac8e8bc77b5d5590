/** An index from a value to a set of positions. Empty sets are removed. */
import { Bitmap } from '../../../lib/bitmap.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';

export class Facet {
  readonly #sets = new Map<string, Bitmap>();

  get(value: string): Bitmap | undefined {
    return this.#sets.get(value);
  }

  add(value: string, position: number): void {
    getOrMake(this.#sets, value, () => new Bitmap()).set(position);
  }

  remove(value: string, position: number): void {
    const set = this.#sets.get(value);
    set?.clear(position);
    if (set?.count === 0) this.#sets.delete(value);
  }
}
