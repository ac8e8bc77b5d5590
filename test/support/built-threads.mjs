/** Lets this process and its threads import TypeScript, which Node does by itself from 22.18 on. */
import { register } from 'node:module';
import { workerData } from 'node:worker_threads';

// `test/http/built-past.ts` asks for this.
const built = { 'conclave-past': 'past', 'conclave-bodies': 'bodies' }[workerData?.role];
if (built !== undefined && process.env.CONCLAVE_TEST_BUILT_PAST !== undefined) {
  await import(`../../dist/lib/${built}.cjs`);
  // The built file now serves the thread's port. Node would load the source as soon as this module has ended, so it never ends.
  await new Promise(() => undefined);
}

if (!process.features.typescript) register('./strip-types.mjs', import.meta.url);
