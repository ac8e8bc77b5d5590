/** The thread in which an HTTP server computes past states. The same goes for the one that parses large bodies. */
import { afterAll, beforeAll, vi } from 'vitest';

/**
 * Makes the servers of this file run that thread from `dist`, through `test/support/built-threads.mjs`. Each server starts its own, and
 * loading the sources again would cost seconds every time. `past-prefetch.test.ts` runs it from the sources.
 */
export function useBuiltPast(): void {
  beforeAll(() => void vi.stubEnv('CONCLAVE_TEST_BUILT_PAST', '1'));
  afterAll(() => void vi.unstubAllEnvs());
}
