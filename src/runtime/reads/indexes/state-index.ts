/** The instances in each leaf state, for the filter `state`. */
import { areSameStates, isInState } from '../../../domain/workflows/runs.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { Facet } from './facet.ts';

export class StateIndex {
  readonly #byLeaf = new Facet();

  move(ordinal: number, before: readonly string[], after: readonly string[]): void {
    if (areSameStates(before, after)) return;
    for (const leaf of before) this.#byLeaf.remove(leaf, ordinal);
    for (const leaf of after) this.#byLeaf.add(leaf, ordinal);
  }

  /** Those that are in this state, or in one inside it. */
  inside(path: string): Bitmap {
    const found = new Bitmap();
    for (const leaf of this.#byLeaf.values())
      if (isInState([leaf], path)) found.setCommon([this.#byLeaf.get(leaf) as Bitmap]);
    return found;
  }
}
