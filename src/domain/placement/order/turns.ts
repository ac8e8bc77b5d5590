/**
 * A queue of items ordered by their `turn`, lowest first. Nearly every item arrives with the highest turn so far and costs O(1)
 * in a list. The others, such as a group that regains capacity and keeps its place, go into a heap.
 *
 * An item's turn may grow while it is queued, and an item may be marked as away. Both take effect when it reaches the front.
 */
import { Heap } from '../../../lib/heap.ts';

export interface TurnTaker {
  turn: number;
  /** The turn by which it is sorted, or null if it is not in the queue. Only `Turns` writes it. */
  sortedTurn: number | null;
  /** Set it to remove the item. `add` clears it. */
  isAway: boolean;
}

/** The consumed part of the list is cut off when it is this long, and longer than the rest. */
const CONSUMED_MIN = 32;

export class Turns<T extends TurnTaker> {
  #list: T[] = [];
  #front = 0;
  readonly #early = new Heap<T>(isEarlier);

  /** Includes the items that are away and have not been removed yet. */
  get size(): number {
    return this.#list.length - this.#front + this.#early.size;
  }

  add(item: T): void {
    item.isAway = false;
    if (item.sortedTurn !== null) return;
    item.sortedTurn = item.turn;
    const last = this.#front < this.#list.length ? this.#list.at(-1) : undefined;
    if (last === undefined || !isEarlier(item, last)) this.#list.push(item);
    else this.#early.push(item);
  }

  first(): T | undefined {
    for (;;) {
      const item = this.#top();
      if (item === undefined || (!item.isAway && item.sortedTurn === item.turn)) return item;
      this.#shift();
      item.sortedTurn = null;
      if (!item.isAway) this.add(item);
    }
  }

  #shift(): void {
    if (this.#top() === this.#early.peek()) {
      this.#early.pop();
      return;
    }
    this.#front += 1;
    if (this.#front < CONSUMED_MIN || 2 * this.#front < this.#list.length) return;
    this.#list = this.#list.slice(this.#front);
    this.#front = 0;
  }

  /** Removes the items that are away, in linear time. */
  compact(): void {
    const stays = (item: T): boolean => {
      if (item.isAway) item.sortedTurn = null;
      return !item.isAway;
    };
    this.#list = this.#list.slice(this.#front).filter(stays);
    this.#front = 0;
    this.#early.keep(stays);
  }

  #top(): T | undefined {
    const listed = this.#list[this.#front];
    const early = this.#early.peek();
    return early !== undefined && (listed === undefined || isEarlier(early, listed)) ? early : listed;
  }
}

function isEarlier(a: TurnTaker, b: TurnTaker): boolean {
  return (a.sortedTurn as number) < (b.sortedTurn as number);
}
