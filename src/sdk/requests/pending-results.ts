/**
 * Tracks pending waits by id: for a task to be assigned or to end, or for a proposal to be decided. Ids added in one turn of the
 * event loop are batched into one query, which is repeated until they settle. A non-retryable error rejects the affected waits;
 * any other failure is retried indefinitely.
 */
import { ConclaveError, errorOf, type Problem } from '../../domain/base/errors.ts';
import type { Clock, Subscription, TimerHandle } from '../../ports.ts';
import { untilAborted } from '../../lib/until-aborted.ts';
import { type Awaiter } from './awaiter.ts';

interface Waiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

export interface PendingResultsOptions {
  readonly clock: Clock;
  readonly wait: Awaiter;
  /** Subscribes to events that call `settle` sooner than polling would. */
  readonly listen?: () => Subscription;
  /** Queries these ids and calls `settle` for those that have a result. */
  readonly ask: (ids: readonly string[]) => Promise<void>;
  /** Delay between polls. Use 0 for long polling, where the leader holds the query until it has a result. */
  readonly pauseMs: number;
}

/** Delay after a failed query. */
const RETRY_MS = 1_000;
/** Minimum delay after a reply that settled nothing, so that the remaining ids are batched. */
const NO_NEWS_MS = 25;
/** Maximum number of ids per query. */
const ASKED_MAX = 500;

export class PendingResults<T> {
  readonly #options: PendingResultsOptions;
  readonly #waiters = new Map<string, Waiter<T>[]>();
  #fresh: string[] = [];
  /** Ids to include in the next poll. */
  readonly #rest = new Set<string>();
  #pause: TimerHandle | null = null;
  #subscription: Subscription | null = null;
  /** The reason for closing, or null while open. */
  #end: Problem | null = null;

  constructor(options: PendingResultsOptions) {
    this.#options = options;
  }

  /** If the signal is aborted, rejects with its reason and stops asking. */
  wait(id: string, signal?: AbortSignal): Promise<T> {
    if (this.#end !== null) return Promise.reject(errorOf(this.#end));
    const { listen, wait } = this.#options;
    if (listen !== undefined) this.#subscription ??= listen();
    let waiter!: Waiter<T>;
    const result = new Promise<T>((resolve, reject) => {
      waiter = { resolve, reject };
    });
    const waiters = this.#waiters.get(id);
    if (waiters === undefined) {
      this.#waiters.set(id, [waiter]);
      this.#askFor(id);
    } else waiters.push(waiter);
    return wait(untilAborted(result, signal, () => this.#forget(id, waiter)));
  }

  isAwaited(id: string): boolean {
    return this.#waiters.has(id);
  }

  settle(id: string, value: T): void {
    for (const { resolve } of this.#take(id)) resolve(value);
  }

  fail(id: string, error: Error): void {
    for (const { reject } of this.#take(id)) reject(error);
  }

  /** Rejects all current and future waits with this problem. */
  close(why: Problem): void {
    this.#end = why;
    this.#subscription?.close();
    if (this.#pause !== null) this.#options.clock.clearTimeout(this.#pause);
    for (const id of [...this.#waiters.keys()]) this.fail(id, errorOf(why));
  }

  #forget(id: string, waiter: Waiter<T>): void {
    const others = this.#take(id).filter((each) => each !== waiter);
    if (others.length > 0) this.#waiters.set(id, others);
  }

  #take(id: string): Waiter<T>[] {
    const waiters = this.#waiters.get(id);
    if (waiters === undefined) return [];
    this.#waiters.delete(id);
    return waiters;
  }

  /** Queries the id at the end of this turn, batched with other new ids. */
  #askFor(id: string): void {
    this.#fresh.push(id);
    if (this.#fresh.length > 1) return;
    this.#options.clock.setTimeout(() => {
      const ids = this.#fresh;
      this.#fresh = [];
      this.#askAll(ids);
    }, 0);
  }

  /** Queries the ids after a delay, batched with other unsettled ids. */
  #askAgain(ids: readonly string[], afterMs: number): void {
    for (const id of ids) this.#rest.add(id);
    this.#pause ??= this.#options.clock.setTimeout(() => {
      const rest = [...this.#rest];
      this.#rest.clear();
      this.#pause = null;
      this.#askAll(rest);
    }, afterMs);
  }

  #askAll(asked: readonly string[], most = ASKED_MAX): void {
    const ids = asked.filter((id) => this.#waiters.has(id));
    for (let from = 0; from < ids.length; from += most) this.#ask(ids.slice(from, from + most));
  }

  #ask(ids: readonly string[]): void {
    if (this.#end !== null) return;
    const { ask, pauseMs } = this.#options;
    ask(ids).then(
      () => {
        const left = ids.filter((id) => this.#waiters.has(id));
        if (left.length === 0) return;
        if (pauseMs === 0 && left.length < ids.length) this.#ask(left);
        else this.#askAgain(left, Math.max(pauseMs, NO_NEWS_MS));
      },
      (error: unknown) => {
        if (!isFinal(error)) this.#askAgain(ids, RETRY_MS);
        // Bisect the batch to isolate the id that is invalid or whose outcome is too large.
        else if ((error.code === 'INVALID' || error.code === 'TOO_LARGE') && ids.length > 1)
          this.#askAll(ids, Math.ceil(ids.length / 2));
        else for (const id of ids) this.fail(id, error);
      },
    );
  }
}

/** Whether the error is not retryable. */
export function isFinal(error: unknown): error is ConclaveError {
  return error instanceof ConclaveError && !error.isRetryable;
}
