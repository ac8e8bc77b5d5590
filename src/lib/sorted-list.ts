/**
 * A sorted list for items that mostly arrive in order and are read far less often than they change. Adding and removing take
 * constant time on average: new items are sorted in by the next read, and removed ones stay until they are half of the list.
 */
import { partitionPoint } from './partition-point.ts';

/** Up to this many new items are inserted one by one, which moves the rest of the list once for each. */
const INSERTED_MAX = 16;

export class SortedList<Key, Item extends Key> {
  readonly #compare: (a: Key, b: Key) => number;
  readonly #isLive: (item: Item) => boolean;
  #items: Item[] = [];
  /** The items from this index on are not sorted in yet. */
  #sorted = 0;
  /** No item before this index is live. */
  #first = 0;
  #size = 0;

  /** No two live items may compare as equal. Once `isLive` is false for an item, it must stay false. */
  constructor(compare: (a: Key, b: Key) => number, isLive: (item: Item) => boolean) {
    this.#compare = compare;
    this.#isLive = isLive;
  }

  get size(): number {
    return this.#size;
  }

  add(item: Item): void {
    this.#items.push(item);
    this.#size += 1;
  }

  /** Call after one of the items has stopped being live. */
  noteRemoved(): void {
    this.#size -= 1;
    if (this.#items.length <= 2 * this.#size) return;
    const added = this.#items.splice(this.#sorted).filter(this.#isLive);
    const sorted = this.#items.filter(this.#isLive);
    [this.#items, this.#sorted, this.#first] = [sorted.concat(added), sorted.length, 0];
  }

  /** The live items that come after `key` in this direction, or all. The list must not change during iteration. */
  *from(key: Key | undefined, step: 1 | -1): Generator<Item, undefined> {
    const items = this.#inOrder();
    const isBefore = (i: number): boolean =>
      key === undefined ? step < 0 : this.#compare(items[i] as Item, key) < (step > 0 ? Number.MIN_VALUE : 0);
    const start = partitionPoint(this.#first, items.length, isBefore);
    for (let i = step > 0 ? start : start - 1; i >= this.#first && i < items.length; i += step)
      if (this.#isLive(items[i] as Item)) yield items[i] as Item;
  }

  #inOrder(): readonly Item[] {
    const items = this.#items;
    if (this.#sorted < items.length) this.#sortIn(items.splice(this.#sorted).sort(this.#compare));
    while (this.#first < items.length && !this.#isLive(items[this.#first] as Item)) this.#first += 1;
    return items;
  }

  #sortIn(added: readonly Item[]): void {
    const items = this.#items;
    const placeOf = (item: Item): number =>
      partitionPoint(0, items.length, (i) => this.#compare(items[i] as Item, item) <= 0);
    const start = placeOf(added[0] as Item);
    if (added.length <= INSERTED_MAX) for (const item of added) items.splice(placeOf(item), 0, item);
    else for (const item of items.splice(start).concat(added).sort(this.#compare)) items.push(item);
    [this.#sorted, this.#first] = [items.length, Math.min(this.#first, start)];
  }
}
