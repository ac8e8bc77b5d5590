/** Runs the Python tests of a checkout, in the virtual environment of the working tree. */
import { execa } from 'execa';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { omittedPythonFiles } from './selection.ts';
import type { FileResult, RunResult } from './verdict.ts';

const cache = join(import.meta.dirname, '../../.cache');
const TESTS_FAILED = 1;
const NONE_SELECTED = 5;

/** As in vitest, `filters` select the files whose paths contain one of them. */
export async function runPytest(checkout: string, filters: readonly string[]): Promise<RunResult> {
  const allFiles = readdirSync(join(checkout, 'test/python'))
    .filter((name) => /^test_.*\.py$/.test(name) && !omittedPythonFiles.includes(name))
    .map((name) => `test/python/${name}`);
  const selected = allFiles.filter(
    (file) => filters.length === 0 || filters.some((part) => file.includes(part)),
  );
  if (selected.length === 0) return { allFiles, results: [], unhandled: [] };

  const report = join(checkout, 'pytest-results.json');
  const options = ['-q', '-m', 'not release', '--continue-on-collection-errors', `--rootdir=${checkout}`];
  const { exitCode, signal, code } = await execa(
    join(cache, 'python/bin/pytest'),
    [...selected, ...options, '-p', 'pytest_results', `--results=${report}`],
    {
      cwd: checkout,
      env: { PYTHONPATH: import.meta.dirname, PYTHONPYCACHEPREFIX: join(cache, 'pycache') },
      stdio: 'inherit',
      reject: false,
    },
  );
  const results = existsSync(report) ? (JSON.parse(readFileSync(report, 'utf8')) as FileResult[]) : [];
  const hasFailure = results.flatMap((file) => [file, ...file.tests]).some(({ errors }) => errors.length > 0);
  const isExplained =
    exitCode === 0 || exitCode === NONE_SELECTED || (exitCode === TESTS_FAILED && hasFailure);
  return {
    allFiles,
    results,
    unhandled: isExplained ? [] : [`pytest ended with ${String(exitCode ?? signal ?? code)}`],
  };
}
