/**
 * The option `timeout`. The SDK's own timers would start again in each attempt, and would run during an approval. So the SDK gets no
 * timeout, and this class counts the time of model calls, of their pauses and of tools. Each step's record has its share.
 */
import { invalidField } from '../domain/base/errors.ts';
import type { WorkflowAttempt } from '../runtime/agent/workflows/workflow-attempt.ts';
import type { SdkOptions, Timeouts } from './sdk.ts';

export class TimeLimits {
  /** The counted time up to the latest end of a step. */
  spentMs = 0;
  limits: Timeouts = {};
  readonly #attempt: WorkflowAttempt;
  #beforeRoundMs = 0;

  constructor(attempt: WorkflowAttempt) {
    this.#attempt = attempt;
  }

  /** Throws `INVALID`. */
  set(timeout: SdkOptions['timeout']): void {
    this.limits = typeof timeout === 'number' ? { totalMs: timeout } : (timeout ?? {});
    const { tools, ...limits } = this.limits;
    for (const [name, ms] of Object.entries<unknown>({ ...limits, ...tools }))
      if (!(Number(ms ?? 0) >= 0)) throw invalidField(`timeout.${name}`, 'must be a number of milliseconds');
  }

  /** What remains of the total and of the round's limit. Infinite without either. */
  get leftMs(): number {
    const { totalMs, stepMs } = this.limits;
    return Math.min(totalMs ?? Infinity, this.#beforeRoundMs + (stepMs ?? Infinity)) - this.spentMs;
  }

  roundBegan(): void {
    this.#beforeRoundMs = this.spentMs;
  }

  /** Calls `onTimeout` after `ms`, with the kind of error that the SDK aborts with. Returns the function that stops the timer. */
  start(ms: number | undefined, what: string, onTimeout: (error: Error) => void): () => void {
    if (ms === undefined || !Number.isFinite(ms)) return () => undefined;
    return this.#attempt.setTimer(ms, 'ledger', () =>
      onTimeout(new DOMException(`${what} has exceeded its timeout`, 'TimeoutError')),
    );
  }
}
