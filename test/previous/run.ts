/** `make test-previous`: runs the previous release's tests of users' programs against the working tree. It takes the arguments of vitest. */
import { relative } from 'node:path';
import { parseCLI, startVitest, type TestModule } from 'vitest/node';
import { commitOf, PREVIOUS_RELEASE } from '../support/old-release.ts';
import { assembleCheckout } from './checkout.ts';
import { exceptions } from './exceptions.ts';
import { problemsOf, type FileResult } from './verdict.ts';

const folders = ['test/workflows', 'test/plain-actors', 'test/machines', 'test/ai', 'examples'];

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
  process.chdir(checkout);
  const { filter, options } = parseCLI(['vitest', 'run', ...process.argv.slice(2)]);
  const include = folders.map((folder) => `${folder}/**/*.test.ts`);
  const vitest = await startVitest('test', filter, { ...options, include, watch: false });
  const allFiles = (await vitest.globTestSpecifications()).map(({ moduleId }) =>
    relative(checkout, moduleId),
  );
  const unhandled = messagesOf(vitest.state.getUnhandledErrors() as Error[]);
  return [
    ...problemsOf(vitest.state.getTestModules().map(resultOf), exceptions, allFiles),
    ...unhandled.map((message) => `unhandled error: ${message}`),
  ];
}

function resultOf(module: TestModule): FileResult {
  return {
    file: module.relativeModuleId,
    errors: [module, ...module.children.allSuites()].flatMap((suite) => messagesOf(suite.errors())),
    tests: [...module.children.allTests()].map((test) => {
      const { state, errors = [] } = test.result();
      return { name: test.fullName, state, errors: messagesOf(errors) };
    }),
  };
}

/** A test may throw something that has no message. */
function messagesOf(errors: readonly { readonly message?: string }[]): string[] {
  return errors.map(({ message }) => message ?? 'no message');
}
