/**
 * The promise of a step or wait. It tells its operation how the handler uses it, which a plain promise cannot: `await` and the
 * combinators such as `Promise.race` call `then` only on a subclass. It has no own properties, so that it never passes for data.
 */
export interface PromiseUse {
  /** Something is chained to it, so the handler can react to its failure. */
  isObserved: boolean;
  /** How often something has asked for its value. `catch` and `finally` do not ask, but whatever awaits their promises does. */
  awaits: number;
  /** How many asynchronous callbacks of `catch` and `finally` have begun and not ended. */
  callbacks: number;
  /** The callback that has last asked for its value. */
  listener: ((value: unknown) => unknown) | undefined;
}

/** True while `catch` or `finally` calls `then`. */
let isChaining = false;

export class TrackedPromise extends Promise<unknown> {
  #use: PromiseUse | undefined;

  static of(use: PromiseUse, executor: ConstructorParameters<typeof Promise<unknown>>[0]): TrackedPromise {
    const promise = new TrackedPromise(executor);
    promise.#use = use;
    return promise;
  }

  static override get [Symbol.species](): PromiseConstructor {
    return isChaining ? (TrackedPromise as PromiseConstructor) : Promise;
  }

  override then<Fulfilled, Rejected = never>(
    onFulfilled?: ((value: unknown) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    if (this.#use !== undefined) {
      this.#use.isObserved = true;
      if (!isChaining) {
        this.#use.awaits += 1;
        this.#use.listener = onFulfilled ?? this.#use.listener;
      }
    }
    return super.then(onFulfilled, onRejected);
  }

  override catch(onRejected?: ((reason: unknown) => unknown) | null): Promise<unknown> {
    return this.#chain(() => super.catch(this.#counted(onRejected)));
  }

  override finally(onFinally?: (() => void) | null): Promise<unknown> {
    return this.#chain(() => super.finally(this.#counted(onFinally)));
  }

  #counted<Args extends unknown[]>(callback?: ((...args: Args) => unknown) | null): typeof callback {
    const use = this.#use;
    if (typeof callback !== 'function' || use === undefined) return callback;
    const ended = (): void => void (use.callbacks -= 1);
    return (...args) => {
      const result = callback(...args);
      if (result instanceof Promise) {
        use.callbacks += 1;
        result.then(ended, ended);
      }
      return result;
    };
  }

  /** The derived promise reports to the same operation. */
  #chain(derive: () => Promise<unknown>): Promise<unknown> {
    isChaining = true;
    try {
      const derived = derive();
      if (#use in derived) derived.#use = this.#use;
      return derived;
    } finally {
      isChaining = false;
    }
  }
}
