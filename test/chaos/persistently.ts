/** Repeats a call that fails for a passing reason, such as an election among the servers or a timeout on a busy machine. */
import { setTimeout as delay } from 'node:timers/promises';
import { ConclaveError } from '../../src/domain/base/errors.ts';

const PAUSE_MS = 20;

/** Rejects only with an error that is not retryable. `onRetry` gets the others. */
export async function persistently<T>(call: () => Promise<T>, onRetry: (error: unknown) => void): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ConclaveError) || !error.isRetryable) throw error;
      onRetry(error);
      await delay(PAUSE_MS);
    }
  }
}
