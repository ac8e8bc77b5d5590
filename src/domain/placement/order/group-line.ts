/**
 * The line in which the groups of one queue and priority wait, lowest turn first.
 *
 * With the setting `groupsShareSlots`, a group is busy while its latest task runs. A busy group gives way to those that are not, until
 * `GIVE_WAY_MS` after a group behind it has first started. The busy groups have a heap of their own, so that nobody visits them one by one.
 */
import { KeyedHeap } from '../../../lib/heap.ts';
import { Turns, type TurnTaker } from './turns.ts';

const GIVE_WAY_MS = 10_000;

export interface InLine extends TurnTaker {
  /** The name of its group. */
  readonly key: string;
}

export class GroupLine<T extends InLine> {
  readonly #others = new Turns<T>();
  #busy: KeyedHeap<T> | null = null;
  /** The starts of the last `GIVE_WAY_MS` that had a later turn than all before them, in order. */
  readonly #starts: { turn: number; readonly at: number }[] = [];
  /** The latest turn among the older starts. The groups ahead of it have given way for long enough. */
  #passedTurn = 0;

  /** Call for a new item, and whenever its state has changed or a busy one has got a new turn. */
  file(item: T, state: 'waiting' | 'busy' | 'away'): void {
    if (state === 'busy') (this.#busy ??= new KeyedHeap((a, b) => a.turn < b.turn)).set(item);
    else this.#busy?.remove(item.key);
    if (state === 'waiting') this.#others.add(item);
    else item.isAway = true;
  }

  /** `now` is the ledger time, or null if no group is to give way. */
  first(now: number | null): T | undefined {
    const other = this.#others.first();
    const busy = this.#busy?.peek();
    if (busy === undefined || other === undefined) return busy ?? other;
    return busy.turn < other.turn && (now === null || !this.givesWay(busy, now)) ? busy : other;
  }

  givesWay(item: T, now: number): boolean {
    if (this.#busy?.get(item.key) === undefined) return false;
    this.#forgetStarts(now);
    return item.turn >= this.#passedTurn;
  }

  /** Call when a group with this turn takes a slot that the groups in this line could have used. */
  noteStart(turn: number, now: number): void {
    this.#forgetStarts(now);
    const latest = this.#starts.at(-1);
    if (turn <= (latest?.turn ?? 0)) return;
    if (latest?.at === now) latest.turn = turn;
    else this.#starts.push({ turn, at: now });
  }

  /** Call after an item has left for good. `count` is the number of those that remain. */
  compact(count: number): void {
    if (this.#others.size > 2 * count) this.#others.compact();
  }

  #forgetStarts(now: number): void {
    while ((this.#starts[0]?.at ?? Infinity) <= now - GIVE_WAY_MS)
      this.#passedTurn = Math.max(this.#passedTurn, this.#starts.shift()?.turn ?? 0);
  }
}
