/** The work of an attempt that has begun and not ended, in all scopes. */
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Operation } from './operation.ts';

export class OpenWork {
  readonly operations = new Set<Operation>();
  /** Steps whose function is running, or whose result is being checked. A failed attempt waits for them. */
  readonly executing = new Set<Operation>();
  /** Includes every operation that is late and may hold a wait back. See `catch-up.ts`. */
  lagging: Set<Operation> | undefined;
  /** Commits that bypass the outbox, as that of a `save` does, and are not answered yet. */
  commits = 0;
  /** Called when some work has ended. */
  onProgress: (() => void) | null = null;
  /** Whether a library's code is on its way to the next operation, so that the attempt must not suspend. */
  isExpected: (() => boolean) | null = null;
  /** Called when nothing more of the attempt can be stored. */
  onOver: (() => void) | null = null;
  readonly #attempt: WorkflowAttempt;

  constructor(attempt: WorkflowAttempt) {
    this.#attempt = attempt;
  }

  add(operation: Operation): void {
    this.operations.add(operation);
  }

  remove(operation: Operation): void {
    this.operations.delete(operation);
    this.executing.delete(operation);
    operation.release?.();
    operation.closing?.resolve();
    operation.stopListening?.();
  }

  /** Ends the attempt where no `catch` sees it. `caller` is the step or wait that is left waiting for ever. */
  fail(error: unknown, caller?: Operation, isBlamed = true): Promise<never> {
    // Its outer steps cannot end either, and would hold up the report.
    for (let each = caller; each !== undefined; each = each.scope?.operation) this.executing.delete(each);
    this.onProgress?.();
    return this.#attempt.fail(error, caller !== undefined && isBlamed ? { step: caller.name } : undefined);
  }
}
