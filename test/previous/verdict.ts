/** Compares the results of the previous release's tests with the listed exceptions. */

export interface TestException {
  readonly file: string;
  /** The test's full name, with ` > ` after the name of each suite. In Python, its name and parameters as pytest prints them. */
  readonly test: string;
  /** A part of the error's message, so that the entry excuses no other failure of the test. */
  readonly error: string;
  readonly kind: 'corrected result' | 'private detail';
  readonly reason: string;
}

export interface FileResult {
  readonly file: string;
  /** Errors outside any test, such as a failed import or hook. They keep tests from running, so no exception excuses them. */
  readonly errors: readonly string[];
  readonly tests: readonly {
    readonly name: string;
    readonly state: 'passed' | 'failed' | 'skipped' | 'pending';
    readonly errors: readonly string[];
  }[];
}

export interface RunResult {
  readonly results: readonly FileResult[];
  /** Includes the files that were not selected. */
  readonly allFiles: readonly string[];
  /** Errors that belong to no file. */
  readonly unhandled: readonly string[];
}

/** One line for each failure that is not listed, and for each stale exception. `allFiles` includes the files that were not selected. */
export function problemsOf(
  results: readonly FileResult[],
  exceptions: readonly TestException[],
  allFiles: readonly string[],
): string[] {
  const problems = results.length === 0 ? ['no test file has run'] : [];
  for (const { file, errors, tests } of results) {
    problems.push(...errors.map((error) => `${file}: ${error}`));
    for (const { name, state, errors: thrown } of tests) {
      const listed = exceptions.filter((each) => each.file === file && each.test === name);
      const unlisted = thrown.find((message) => !listed.some(({ error }) => message.includes(error)));
      if (state === 'pending') problems.push(`${file} > ${name}: did not finish`);
      else if (state === 'failed' && unlisted !== undefined) problems.push(`${file} > ${name}: ${unlisted}`);
    }
  }
  for (const exception of exceptions) {
    const { file, test } = exception;
    const result = results.find((each) => each.file === file);
    const staleness = allFiles.includes(file) ? stalenessOf(exception, result) : 'there is no such file';
    if (staleness !== null) problems.push(`${file} > ${test}: stale exception, because ${staleness}`);
  }
  return problems;
}

function stalenessOf({ test }: TestException, result: FileResult | undefined): string | null {
  if (result === undefined || result.errors.length > 0) return null;
  const named = result.tests.filter(({ name }) => name === test);
  if (named.length === 0) return 'there is no such test';
  return named.every(({ state }) => state === 'passed') ? 'the test passes' : null;
}
