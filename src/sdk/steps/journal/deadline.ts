/** A timer that is set by asking whether its time is over. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';

export class Deadline {
  readonly #attempt: WorkflowAttempt;
  readonly #clock: 'ledger' | 'local';
  readonly #onOver: () => void;
  #key: number | null = null;
  #stop: (() => void) | null = null;

  constructor(attempt: WorkflowAttempt, clock: 'ledger' | 'local', onOver: () => void) {
    this.#attempt = attempt;
    this.#clock = clock;
    this.#onOver = onOver;
  }

  /** Whether `ms` have passed since the first such call. A call with another time starts again. */
  hasPassed(ms: number): boolean {
    if (ms === 0) return true;
    if (this.#key !== ms) this.#set(ms, ms);
    return this.#stop === null;
  }

  /** Makes sure that it fires no later than at this ledger time. */
  fireBy(at: number): void {
    if (at < (this.#stop === null ? Infinity : (this.#key ?? Infinity)))
      this.#set(at, at - this.#attempt.now());
  }

  reset(): void {
    this.#stop?.();
    this.#stop = this.#key = null;
  }

  #set(key: number, ms: number): void {
    this.reset();
    this.#key = key;
    this.#stop = this.#attempt.setTimer(ms, this.#clock, () => {
      this.#stop = null;
      this.#onOver();
    });
  }
}
