import { chainOf } from './error-chain.ts';
import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/**
 * What a step or wait throws when its workflow is cancelled or expires. `catch` and `finally` may then run further steps and waits. The
 * task then ends as cancelled or expired. But if one of those steps or children fails, and the handler does not catch the error, the task
 * fails.
 */
export class Cancelled extends Error {
  static {
    recogniseAcrossCopies(this, 'Cancelled');
  }

  override readonly name = 'Cancelled';
  /** The task's `expiresMs` has passed. Otherwise somebody cancelled it. */
  readonly isExpiry: boolean;

  /** @internal */
  constructor(isExpiry: boolean) {
    super(isExpiry ? 'the task has expired' : 'the task was cancelled');
    this.isExpiry = isExpiry;
  }
}

/** Whether this is a `Cancelled`, or has one among its causes. */
export function isCancellation(error: unknown): boolean {
  return [...chainOf(error)].some((each) => each instanceof Cancelled);
}
