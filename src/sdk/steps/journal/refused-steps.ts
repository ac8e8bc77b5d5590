/** Finds what a cancelled run leaves undone: the last step that each branch was refused, unless that branch has had an effect since. */
import type { Unfinished } from '../../../domain/base/events.ts';
import { mayHaveActed, type FailureClass } from '../../../domain/base/failure-class.ts';
import { UNFINISHED_STEPS_MAX } from '../../../domain/base/workflow-bounds.ts';
import type { Operation } from './operation.ts';

interface Refusal {
  readonly operation: Operation;
  /** It follows an error or has failed tries, so it is more than the ordinary work that a cancellation is meant to stop. */
  readonly needsAttention: boolean;
}

export class RefusedSteps {
  /** By the first operation of its branch that threw `Cancelled`. */
  readonly #latest = new Map<Operation, Refusal>();
  /** The `after` of the branches that have cleaned up. Steps that began together, as under `Promise.all`, share one `catch`. */
  readonly #cleanedUp = new Set<number>();
  #hasActed = false;

  /** `worst` is the class of its failed tries, if it has any. */
  refused(operation: Operation, branch: Operation, worst?: FailureClass): void {
    const needsAttention = operation !== branch || operation.isPastFailure || worst !== undefined;
    this.#hasActed ||= mayHaveActed(worst) || operation.running?.isAborted === true;
    this.#latest.set(branch, { operation, needsAttention });
  }

  /** Call when a cleanup begins an effect. Without a branch, it has waited for work that ran through the cancellation. */
  cleanedUp(branch: Operation | undefined): void {
    if (branch !== undefined) this.#cleanedUp.add(branch.after);
    for (const [first, { needsAttention }] of this.#latest)
      if (branch === undefined ? !needsAttention : first === branch) this.#latest.delete(first);
  }

  /** `hasActed`: some other step has had an effect. A run without any has nothing to finish. */
  summary(hasActed: boolean): Unfinished | undefined {
    const left = [...this.#latest].flatMap(([first, refusal]) =>
      first === refusal.operation && this.#cleanedUp.has(first.after) ? [] : refusal,
    );
    if (left.length === 0 || !(hasActed || this.#hasActed)) return undefined;
    const steps = [...new Set(left.map(({ operation }) => operation.name))].slice(0, UNFINISHED_STEPS_MAX);
    return { steps, ...(left.some((each) => each.needsAttention) && { needsAttention: true }) };
  }
}
