/** Callers that wait until a replica has applied a ledger sequence. */
import type { Clock, TimerHandle } from '../../ports.ts';

interface Waiter {
  readonly sequence: number;
  readonly timer: TimerHandle;
  readonly done: (isReached: boolean) => void;
}

/** Maximum concurrent waiters. Further calls resolve to false at once. */
const WAITERS_MAX = 10_000;

export class SequenceWaiters {
  readonly #clock: Clock;
  readonly #waiters = new Set<Waiter>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves to true when `reached` is called with this sequence or a later one, and to false on timeout or close. */
  wait(sequence: number, timeoutMs: number): Promise<boolean> {
    if (this.#waiters.size >= WAITERS_MAX || this.#isClosed) return Promise.resolve(false);
    return new Promise((done) => {
      const timer = this.#clock.setTimeout(() => this.#end(waiter, false), timeoutMs);
      const waiter: Waiter = { sequence, timer, done };
      this.#waiters.add(waiter);
    });
  }

  reached(sequence: number): void {
    for (const waiter of this.#waiters) if (waiter.sequence <= sequence) this.#end(waiter, true);
  }

  close(): void {
    this.#isClosed = true;
    for (const waiter of this.#waiters) this.#end(waiter, false);
  }

  #end(waiter: Waiter, isReached: boolean): void {
    this.#waiters.delete(waiter);
    this.#clock.clearTimeout(waiter.timer);
    waiter.done(isReached);
  }
}
