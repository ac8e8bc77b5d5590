/**
 * Batches the calls of one turn of the event loop into one request, in their order, which cuts the cost of each to a third. Each still
 * succeeds or fails independently: a refused batch stores nothing, and its items are then resent one by one. At a limit, items
 * that need the same capacity wait in line, since thousands of retries would flood the leader.
 */
import { valueBytes } from '../../domain/base/value-bytes.ts';
import {
  isLeaderBusy,
  errorOf,
  notApplied,
  problemOf,
  type ErrorCode,
  type Problem,
} from '../../domain/base/errors.ts';
import type { Clock } from '../../ports.ts';
import { DEPTH_MAX } from '../../wire/encoding/codec.ts';
import { plain } from '../../wire/encoding/plain.ts';
import type { AskOptions } from './caller.ts';
import { plainAwait } from './awaiter.ts';

/** Stores all items or none, and resolves to one result for each. */
export type BatchRequest<Item, Result> = (
  items: readonly Item[],
  options: AskOptions,
) => Promise<readonly Result[]>;

/** Items with the same key are refused for the same limit. Null: the item may be accepted although others are not. */
type LineOf<Item> = (item: Item) => string | null;

export interface Single<Item, Result> {
  /** A copy taken at the call. */
  readonly item: Item;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: Error) => void;
}

/** Maximum number of items per batch. */
export const TOGETHER_MAX = 200;
/** Maximum size of a batch. No fleet has a lower limit. */
export const TOGETHER_BYTES_MAX = 200_000;
/** Refusals that may be caused by a single item or by the size of the batch. */
const refusals: ReadonlySet<ErrorCode> = new Set([
  'INVALID',
  'TOO_LARGE',
  'CONFLICT',
  'LIMIT_REACHED',
  'NOT_FOUND',
  'ALREADY_ENDED',
]);

/** Whether the items of a batch that has got this problem are sent again in smaller ones. Those have new keys, so nothing may be stored. */
export function isOfItems(problem: Problem): boolean {
  return refusals.has(problem.code) && !isLeaderBusy(problem);
}

export class Batcher<Item, Result> {
  readonly #clock: Clock;
  readonly #request: BatchRequest<Item, Result>;
  readonly #lineOf: LineOf<Item>;
  readonly #waiting: Single<Item, Result>[] = [];
  #waitingBytes = 0;
  /** The reason for closing, or null while open. */
  #end: Problem | null = null;

  constructor(clock: Clock, request: BatchRequest<Item, Result>, lineOf: LineOf<Item>) {
    this.#clock = clock;
    this.#request = request;
    this.#lineOf = lineOf;
  }

  /** Throws what the request would throw for this item alone. */
  add(item: Item): Promise<Result> {
    if (this.#end !== null) return Promise.reject(errorOf(this.#end));
    return new Promise((resolve, reject) => {
      const { copy, bytes } = copyOf(item);
      if (this.#waitingBytes + bytes > TOGETHER_BYTES_MAX) this.flush();
      this.#waitingBytes += bytes;
      const count = this.#waiting.push({ item: copy, resolve, reject });
      if (count === TOGETHER_MAX || bytes > TOGETHER_BYTES_MAX) this.flush();
      else if (count === 1) this.#clock.setTimeout(() => this.flush(), 0);
    });
  }

  /** Sends the waiting items now. Call it before a request that must not overtake them. */
  flush(): void {
    this.#waitingBytes = 0;
    if (this.#waiting.length > 0) void this.#ask(this.#waiting.splice(0));
  }

  /** Rejects unsent and future items with this problem. */
  close(why: Problem): void {
    this.#end = why;
    for (const { reject } of this.#waiting.splice(0)) reject(notApplied(why));
  }

  async #ask(singles: readonly Single<Item, Result>[]): Promise<void> {
    const problem = await this.#try(singles);
    if (problem === null) return;
    if (singles.length === 1 || !isOfItems(problem)) rejectAll(singles, problem);
    else if (problem.code !== 'LIMIT_REACHED') for (const each of singles) void this.#ask([each]);
    else {
      const lines = Map.groupBy(singles, (each) => this.#lineOf(each.item) ?? each);
      for (const line of lines.values()) void this.#askInOrder(line);
    }
  }

  /** Sends ever more items at a time while they fit. If the first of them gets no capacity in time, neither do those behind it. */
  async #askInOrder(line: readonly Single<Item, Result>[]): Promise<void> {
    for (let [from, size] = [0, 1]; from < line.length;) {
      const part = line.slice(from, from + size);
      const problem = await this.#try(part);
      size = problem === null ? 2 * size : 1;
      if (problem !== null) {
        const isOwn = isOfItems(problem);
        if (isOwn && part.length > 1) continue;
        const isForAll = !isOwn || problem.code === 'LIMIT_REACHED';
        rejectAll(isForAll ? line.slice(from) : part, problem);
        if (isForAll) return;
      }
      from += part.length;
    }
  }

  /** Resolves the items and returns null, or returns why the request failed. */
  async #try(singles: readonly Single<Item, Result>[]): Promise<Problem | null> {
    const items = singles.map(({ item }) => item);
    try {
      const results = await this.#request(items, { wait: plainAwait, isRefusedSoon: singles.length > 1 });
      singles.forEach(({ resolve }, i) => resolve(results[i] as Result));
      return null;
    } catch (error) {
      return problemOf(error);
    }
  }
}

export function rejectAll(
  singles: readonly { readonly reject: (error: Error) => void }[],
  problem: Problem,
): void {
  for (const { reject } of singles) reject(errorOf(problem));
}

/** An unserializable or oversized item counts as infinitely large, so it is sent immediately and alone. */
export function copyOf<Item>(item: Item): { readonly copy: Item; readonly bytes: number } {
  try {
    const copy = plain(item, { depthMax: DEPTH_MAX, bytesMax: TOGETHER_BYTES_MAX }) as Item;
    return { copy, bytes: valueBytes(copy) };
  } catch {
    return { copy: item, bytes: Infinity };
  }
}
