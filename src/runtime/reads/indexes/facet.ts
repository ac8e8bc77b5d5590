/** An index from a value to a set of positions. Empty sets are removed. */
import { Bitmap } from '../../../lib/bitmap.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';

export class Facet<Value = string> {
  readonly #sets = new Map<Value, Bitmap>();

  get(value: Value): Bitmap | undefined {
    return this.#sets.get(value);
  }

  values(): Iterable<Value> {
    return this.#sets.keys();
  }

  add(value: Value, position: number): void {
    getOrMake(this.#sets, value, () => new Bitmap()).set(position);
  }

  remove(value: Value, position: number): void {
    const set = this.#sets.get(value);
    set?.clear(position);
    if (set?.count === 0) this.#sets.delete(value);
  }
}
