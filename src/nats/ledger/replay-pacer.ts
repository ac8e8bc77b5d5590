/**
 * Lets a standby work while it catches up. The broker sends megabytes of entries ahead on the agent's one connection, and applying them
 * can take seconds. Assignments and probes would wait behind them, until the leader takes the work back. So the consumer's messages
 * are taken off the connection at once, and handled in order, in short slices.
 *
 * Flow control and the end of a batch wait in the same queue, so the broker sends no further ahead than it would otherwise.
 */
import type { Clock, TimerHandle } from '../../ports.ts';

const SLICE_MS = 5;

export class ReplayPacer {
  readonly #clock: Clock;
  /** The next is last. */
  #due: (() => void)[] = [];
  /** Those that have arrived since `#due` was filled, in their order. */
  #later: (() => void)[] = [];
  /** Set while any message waits. */
  #timer: TimerHandle | null = null;
  #spentMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Unless it is behind others, a message that is not part of a backlog is handled at once: an assignment may need its entry. */
  add(handle: () => void, isBacklog: boolean): void {
    if (this.#timer === null && (!isBacklog || this.#spentMs < SLICE_MS)) {
      if (isBacklog) this.#run(handle);
      else handle();
      return;
    }
    this.#later.push(handle);
    this.#timer ??= this.#clock.setTimeout(() => this.#runSlice(), 0);
  }

  /** Drops the messages that wait. */
  clear(): void {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#due = [];
    this.#later = [];
  }

  #runSlice(): void {
    this.#timer = null;
    this.#spentMs = 0;
    while (this.#due.length + this.#later.length > 0) {
      if (this.#spentMs >= SLICE_MS) {
        this.#timer = this.#clock.setTimeout(() => this.#runSlice(), 0);
        return;
      }
      if (this.#due.length === 0) this.#due = this.#later.splice(0).reverse();
      this.#run(this.#due.pop());
    }
  }

  #run(handle: (() => void) | undefined): void {
    const startedAt = this.#clock.now();
    handle?.();
    this.#spentMs += this.#clock.now() - startedAt;
  }
}
