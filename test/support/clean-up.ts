/**
 * Ends what a test has started. `onTestFinished` alone cannot serve the helpers of concurrent tests, because it does not know
 * which of the tests calls it.
 */
import { afterAll, beforeAll, onTestFinished } from 'vitest';

type End = () => void | Promise<void>;
let deferred: End[] | null = null;

/** Calls `end` when the current test has finished. The last to be registered is called first. */
export function cleanUp(end: End): void {
  if (deferred === null) onTestFinished(end);
  else deferred.push(end);
}

/** Makes `cleanUp` wait for the end of the file. Call it at the top of a file with concurrent tests, after `withServer`. */
export function cleanUpAfterAll(): void {
  const ends: End[] = [];
  beforeAll(() => {
    deferred = ends;
  });
  afterAll(async () => {
    deferred = null;
    for (const end of ends.reverse()) await end();
  });
}
