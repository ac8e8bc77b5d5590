/**
 * The tasks of one bucket, by age and by how long they have been ready. The two orders are the same until a task arrives out of turn, such
 * as a retry, so the second heap is built only then.
 *
 * The entry of a task that has left is skipped when it reaches the top. The heaps are compacted after many such removals, so they hold at
 * most about twice as many entries as there are tasks.
 */
import { Heap } from '../../../lib/heap.ts';
import { isEarlier, type Aged } from './ages.ts';

export interface ReadyTask extends Aged {
  /** Ledger time. */
  readonly readyAt: number;
  isStale: boolean;
}

export class BucketTasks<Item extends ReadyTask> {
  count = 0;
  readonly byAge = new Heap<Item>(isEarlier);
  #byWait: Heap<Item> | null = null;
  #latest: Item | null = null;

  /** Call only while there is a task. */
  get longestReady(): Item {
    return (this.#byWait ?? this.byAge).peek() as Item;
  }

  add(entry: Item): void {
    const latest = this.#latest;
    if (
      this.#byWait === null &&
      latest !== null &&
      (entry.readyAt < latest.readyAt || isEarlier(entry, latest))
    ) {
      this.#byWait = new Heap<Item>(hasWaitedLonger);
      for (const each of this.byAge.values()) if (!each.isStale) this.#byWait.push(each);
    }
    this.count += 1;
    this.#latest = entry;
    this.byAge.push(entry);
    this.#byWait?.push(entry);
  }

  remove(entry: Item): void {
    entry.isStale = true;
    this.count -= 1;
    skipStale(this.byAge, this.count);
    if (this.#byWait !== null) skipStale(this.#byWait, this.count);
  }
}

export function hasWaitedLonger(a: ReadyTask, b: ReadyTask): boolean {
  return a.readyAt === b.readyAt ? isEarlier(a, b) : a.readyAt < b.readyAt;
}

function skipStale<Item extends ReadyTask>(heap: Heap<Item>, count: number): void {
  while (heap.peek()?.isStale === true) heap.pop();
  if (heap.size > 2 * count) heap.keep(({ isStale }) => !isStale);
}
