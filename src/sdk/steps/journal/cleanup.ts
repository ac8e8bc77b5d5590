/** The graceful cancellation of a task with `cleanupMs`: which operations throw `Cancelled`, and which signals are aborted. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { Cancelled } from '../errors/cancelled.ts';
import type { Operation } from './operation.ts';

export class GracefulCancel {
  readonly #attempt: WorkflowAttempt;
  /** The order of the first end that threw `Cancelled`. What the handler began after that is its cleanup. */
  #thrownOrder: number | null;
  #isSignalled = false;

  constructor(attempt: WorkflowAttempt, thrownOrder: number | null) {
    this.#attempt = attempt;
    this.#thrownOrder = thrownOrder;
  }

  /** Ledger time of the cancellation, if it concerns this operation. An inner step follows its outer one. */
  timeFor({ behaviour, scope, seen, wait }: Operation): number | null {
    const { cancellation } = this.#attempt;
    if (cancellation === null || behaviour.cancellable === false || scope !== null) return null;
    return seen < (this.#thrownOrder ?? Infinity)
      ? Math.max(cancellation.at, wait?.stoppedAt?.() ?? 0)
      : null;
  }

  error(): Cancelled {
    return new Cancelled(this.#attempt.cancellation?.isExpiry ?? false);
  }

  thrownAt(order: number): void {
    this.#thrownOrder ??= order;
  }

  /** Aborts the handler's signal, once. The cleanup gets a new one. */
  signal(): void {
    if (this.#isSignalled) return;
    this.#isSignalled = true;
    this.#attempt.renewSignal(this.error());
  }
}
