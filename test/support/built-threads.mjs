/** Loaded first in each thread of a test. Runs an HTTP server's threads from `dist` if `test/http/built-past.ts` asks for that. */
import { workerData } from 'node:worker_threads';

const built = { 'conclave-past': 'past', 'conclave-bodies': 'bodies' }[workerData?.role];
if (built !== undefined && process.env.CONCLAVE_TEST_BUILT_PAST !== undefined) {
  await import(`../../dist/lib/${built}.cjs`);
  // The built file now serves the thread's port. Node would load the source as soon as this module has ended, so it never ends.
  await new Promise(() => undefined);
}
