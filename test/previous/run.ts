/** `make test-previous`: runs the previous release's tests of users' programs against the working tree. It takes the arguments of vitest. */
import { parseCLI } from 'vitest/node';
import { commitOf, PREVIOUS_RELEASE } from '../support/old-release.ts';
import { assembleCheckout } from './checkout.ts';
import { exceptions } from './exceptions.ts';
import { runPytest } from './run-pytest.ts';
import { runVitest } from './run-vitest.ts';
import { problemsOf } from './verdict.ts';

const commit = await commitOf(PREVIOUS_RELEASE);
if (commit !== null) {
  const problems = await problemsIn(await assembleCheckout(commit));
  const summary =
    problems.length === 0
      ? `No test of ${PREVIOUS_RELEASE} has failed, apart from those in test/previous/exceptions.ts.`
      : 'Correct the source, or see "Programs of the previous release" in docs/internals/verification.md.';
  process.stdout.write(
    `${[...problems.map((each) => `FAILED: ${each.split('\n')[0]}`), summary].join('\n')}\n`,
  );
  // Vitest has set the exit code for listed failures too.
  process.exitCode = problems.length === 0 ? 0 : 1;
}

async function problemsIn(checkout: string): Promise<string[]> {
  const { filter, options } = parseCLI(['vitest', 'run', ...process.argv.slice(2)]);
  // Python comes first, because vitest changes this process's environment.
  const runs = [await runPytest(checkout, filter), await runVitest(checkout, filter, options)];
  const results = runs.flatMap((run) => run.results);
  const allFiles = runs.flatMap((run) => run.allFiles);
  return [
    ...problemsOf(results, exceptions, allFiles),
    ...runs.flatMap((run) => run.unhandled).map((message) => `unhandled error: ${message}`),
  ];
}
