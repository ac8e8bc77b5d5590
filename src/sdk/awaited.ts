/**
 * Things that somebody waits for: tasks to be assigned or to end, proposals to be decided. What is newly waited for in
 * one turn is asked for together, again and again until it is there. A question that is refused for good ends the waits that
 * it was asked for, with the refusal; one that is not answered is asked again, for as long as it takes.
 */
import { ConclaveError, errorOf, type Problem } from '../domain/model/errors.ts';
import type { Clock, Subscription, TimerHandle } from '../ports.ts';
import type { Wait } from './wait.ts';

interface Waiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

export interface AwaitedOptions {
  readonly clock: Clock;
  readonly wait: Wait;
  /** Begins to listen for events that say it sooner; each calls `settle`. */
  readonly listen?: () => Subscription;
  /** Asks how these stand and calls `settle` for those that are there. */
  readonly ask: (ids: readonly string[]) => Promise<void>;
  /** From an answer to the next question about the rest; 0: the fleet answers when there is news. */
  readonly pauseMs: number;
}

/** After a question that was not answered. */
const RETRY_MS = 1_000;
/** After an answer that told nothing: what is then waited for is asked for together. */
const NO_NEWS_MS = 25;
/** Asked for in one question. */
const ASKED_MAX = 500;

export class Awaited<T> {
  readonly #options: AwaitedOptions;
  readonly #waiters = new Map<string, Waiter<T>[]>();
  #fresh: string[] = [];
  /** To be asked for again, all together. */
  readonly #rest = new Set<string>();
  #pause: TimerHandle | null = null;
  #subscription: Subscription | null = null;
  /** Why nothing is awaited any more; null: it is. */
  #end: Problem | null = null;

  constructor(options: AwaitedOptions) {
    this.#options = options;
  }

  wait(id: string): Promise<T> {
    if (this.#end !== null) return Promise.reject(errorOf(this.#end));
    const { listen, wait } = this.#options;
    if (listen !== undefined) this.#subscription ??= listen();
    return wait(
      new Promise((resolve, reject) => {
        const waiters = this.#waiters.get(id);
        if (waiters === undefined) {
          this.#waiters.set(id, [{ resolve, reject }]);
          this.#askFor(id);
        } else waiters.push({ resolve, reject });
      }),
    );
  }

  settle(id: string, value: T): void {
    for (const { resolve } of this.#take(id)) resolve(value);
  }

  fail(id: string, error: Error): void {
    for (const { reject } of this.#take(id)) reject(error);
  }

  /** Whoever waits, and whoever comes to wait, hears this problem. */
  close(why: Problem): void {
    this.#end = why;
    this.#subscription?.close();
    if (this.#pause !== null) this.#options.clock.clearTimeout(this.#pause);
    for (const id of [...this.#waiters.keys()]) this.fail(id, errorOf(why));
  }

  #take(id: string): Waiter<T>[] {
    const waiters = this.#waiters.get(id);
    if (waiters === undefined) return [];
    this.#waiters.delete(id);
    return waiters;
  }

  /** At the end of this turn, together with what else is newly waited for. */
  #askFor(id: string): void {
    this.#fresh.push(id);
    if (this.#fresh.length > 1) return;
    this.#options.clock.setTimeout(() => {
      const ids = this.#fresh;
      this.#fresh = [];
      this.#askAll(ids);
    }, 0);
  }

  /** Later, together with what else is waited for still. */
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
        // In halves, until the id that is invalid, or whose outcome is too large, is alone.
        else if ((error.code === 'INVALID' || error.code === 'TOO_LARGE') && ids.length > 1)
          this.#askAll(ids, Math.ceil(ids.length / 2));
        else for (const id of ids) this.fail(id, error);
      },
    );
  }
}

/** Asked again, it would be refused again. */
export function isFinal(error: unknown): error is ConclaveError {
  return error instanceof ConclaveError && !error.isRetryable;
}
