/** Runs the TypeScript tests of a checkout. */
import { relative } from 'node:path';
import { startVitest, type CliOptions, type TestModule } from 'vitest/node';
import { vitestFiles } from './selection.ts';
import type { FileResult, RunResult } from './verdict.ts';

export async function runVitest(
  checkout: string,
  filters: string[],
  options: CliOptions,
): Promise<RunResult> {
  process.chdir(checkout);
  // The filters may select only Python files.
  const vitest = await startVitest('test', filters, {
    ...options,
    ...vitestFiles,
    watch: false,
    passWithNoTests: true,
  });
  return {
    allFiles: (await vitest.globTestSpecifications()).map(({ moduleId }) => relative(checkout, moduleId)),
    results: vitest.state.getTestModules().map(resultOf),
    unhandled: messagesOf(vitest.state.getUnhandledErrors() as Error[]),
  };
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
