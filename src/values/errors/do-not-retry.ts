import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/** Throw this from a handler to fail the task at once, even if it has retries left. */
export class DoNotRetry extends Error {
  static {
    recogniseAcrossCopies(this, 'DoNotRetry');
  }

  override readonly name: string = 'DoNotRetry';
}
