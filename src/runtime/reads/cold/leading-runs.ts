/** The first cold runs of a sorted list after a cursor. It has every run that it was offered up to a bound, and none beyond that. */
import { ColumnDecoder } from '../../../lib/number-columns.ts';
import type { BlockColumns } from '../../archive/columns.ts';
import { byKey, labelOfLane, type RunKey, type RunSort } from '../indexes/run-index.ts';
import { OUT } from './column-filter.ts';

export interface RunWindow {
  readonly sort: RunSort;
  readonly step: 1 | -1;
  readonly after: RunKey | undefined;
  /** How many runs a page may need. */
  readonly size: number;
}

const [timesIn, shapesIn] = [new ColumnDecoder(), new ColumnDecoder()];

export class LeadingRuns {
  readonly #window: RunWindow;
  /** By ordinal. */
  readonly #keys = new Map<number, RunKey>();
  /** Null while no run has been left out. */
  #bound: RunKey | null = null;

  constructor(window: RunWindow) {
    this.#window = window;
  }

  /** Whether runs follow those of `keys`. */
  get isCut(): boolean {
    return this.#bound !== null;
  }

  /** So many runs have been recalled that only a new scan can fill a page. */
  get isDepleted(): boolean {
    return this.isCut && this.#keys.size < this.#window.size;
  }

  /** In the order of the list. */
  keys(): RunKey[] {
    return [...this.#keys.values()].sort((a, b) => this.#window.step * byKey(a, b));
  }

  addBlock(columns: BlockColumns, found: Uint8Array, ordinals: Float64Array): void {
    const { sort, step, after, size } = this.#window;
    const { data, shapes } = columns;
    const [times, numbers] = [
      timesIn.decode(data, columns.at('enteredAt')),
      shapesIn.decode(data, columns.at('shape')),
    ];
    const names = sort === 'name' ? columns.names() : null;
    const labels = shapes.map(({ states }) => (sort === 'state' ? labelOfLane(states, 'suspended') : ''));
    for (let i = 0; i < found.length; i += 1) {
      if (found[i] === OUT) continue;
      const key = {
        text: (names?.[i] ?? labels[numbers[i] as number]) as string,
        since: names === null ? (times[i] as number) : 0,
        ordinal: ordinals[i] as number,
      };
      if (this.#bound !== null && step * byKey(key, this.#bound) > 0) continue;
      if (after === undefined || step * byKey(key, after) > 0) this.#keys.set(key.ordinal, key);
    }
    // It keeps twice the size, so that recalls seldom deplete it.
    if (this.#keys.size <= 4 * size) return;
    const keys = this.keys();
    for (const { ordinal } of keys.splice(2 * size)) this.#keys.delete(ordinal);
    this.#bound = keys.at(-1) as RunKey;
  }

  remove(ordinal: number): void {
    this.#keys.delete(ordinal);
  }
}
