/** A copy of the repository in which mutants are applied and tests are run. */
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { runAsGroup } from '../../test/support/process-group.ts';

export const root = join(import.meta.dirname, '..', '..');

/** One change to one file, in which `find` must occur exactly once. */
export interface Change {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
  /** Whether `dist` must have the change too. */
  readonly needsBuild?: boolean;
}

export interface Outcome {
  /** Full names of the tests. */
  readonly failed: readonly string[];
  readonly passed: readonly string[];
  /** No test failed, and the runner exited successfully. */
  readonly isGreen: boolean;
  /** Why the run ended without a test result, or null. */
  readonly trouble: string | null;
  /** The run was killed after a timeout. */
  readonly hasTimedOut: boolean;
}

interface TestReport {
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly status: string; readonly fullName: string }[];
  }[];
}

export interface RunOptions {
  /** Test files or folders, as vitest takes them, or only files of pytest. */
  readonly files: readonly string[];
  /** Only tests whose names contain one of these. */
  readonly names?: readonly string[];
  readonly isFirstFailureEnough?: boolean;
  /** Default: `WITHIN_MS`, which suits the tests of one mutant. */
  readonly withinMs?: number;
}

const linked = ['node_modules', '.local'];
const WITHIN_MS = 240_000;

export class Copy {
  readonly #folder = mkdtempSync(join(tmpdir(), 'conclave-mutants-'));

  constructor() {
    // `dist/packed` has an installed project of several hundred megabytes.
    const apart = [...linked, '.git', '.cache', 'coverage', 'dist/packed'].map((path) => join(root, path));
    cpSync(root, this.#folder, { recursive: true, filter: (path) => !apart.includes(path) });
    for (const path of linked.filter((each) => existsSync(join(root, each))))
      symlinkSync(join(root, path), join(this.#folder, path));
  }

  /** Runs with the change applied. Returns null if the change does not match its file. */
  async changed<T>(change: Change, run: () => Promise<T>): Promise<T | null> {
    const { file, find, replace } = change;
    const original = readFileSync(join(this.#folder, file), 'utf8');
    if (original.split(find).length !== 2) return null;
    await this.#write(
      change,
      original.replace(find, () => replace),
    );
    try {
      return await run();
    } finally {
      await this.#write(change, original);
    }
  }

  async test(options: RunOptions): Promise<Outcome> {
    const { files, withinMs = WITHIN_MS } = options;
    const report = join(this.#folder, 'report.json');
    rmSync(report, { force: true });
    const command = isForPytest(files) ? pytest(options, report) : vitest(options, report, this.#folder);
    // After the first failure or the timeout, tests are cut short and do not stop their servers.
    const { exitCode, hasTimedOut } = await runAsGroup([...command, ...files], {
      cwd: this.#folder,
      // Some mutants show only in a case that the small samples leave out.
      env: { ...process.env, SAMPLES: 'large' },
      timeout: withinMs,
    });
    const results = existsSync(report) ? resultsIn(report) : { failed: [], passed: [] };
    return {
      ...results,
      isGreen: exitCode === 0,
      hasTimedOut,
      trouble: hasTimedOut ? `timed out after ${withinMs / 1_000} s` : troubleOf(exitCode, results.failed),
    };
  }

  async #write({ file, needsBuild = false }: Change, text: string): Promise<void> {
    writeFileSync(join(this.#folder, file), text);
    if (!needsBuild) return;
    const rolldown = join(this.#folder, 'node_modules', '.bin', 'rolldown');
    for (const config of ['rolldown.config.ts', 'infra/programs.config.ts'])
      await execa(rolldown, ['-c', config, '--logLevel', 'silent'], { cwd: this.#folder });
  }

  close(): void {
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

export function isForPytest(files: readonly string[]): boolean {
  return files.some((file) => file.endsWith('.py'));
}

function vitest({ names = [], isFirstFailureEnough }: RunOptions, report: string, folder: string): string[] {
  // Two copies run at once, and more processes would only starve each other.
  const flags = ['run', '--maxWorkers', '2', '--reporter', 'json', '--outputFile', report];
  if (isFirstFailureEnough === true) flags.push('--bail', '1');
  if (names.length > 0) flags.push('--testNamePattern', names.map(patternOf).join('|'));
  return [join(folder, 'node_modules', '.bin', 'vitest'), ...flags];
}

/** Without bytecode files, whose check can miss a change within one second. The report lists only failed tests. */
function pytest({ names = [], isFirstFailureEnough }: RunOptions, report: string): string[] {
  const flags = [`--counts=${report}`, '-k', names.join(' or ')];
  if (isFirstFailureEnough === true) flags.push('--exitfirst');
  return [join(root, '.cache/python/bin/python'), '-B', '-m', 'pytest', ...flags];
}

function troubleOf(exitCode: number | null, failed: readonly string[]): string | null {
  return exitCode === 0 || failed.length > 0 ? null : 'a test file that cannot run';
}

function resultsIn(report: string): Pick<Outcome, 'failed' | 'passed'> {
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as TestReport;
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  const named = (status: string): string[] =>
    tests.filter((each) => each.status === status).map(({ fullName }) => fullName.trim());
  return { failed: named('failed'), passed: named('passed') };
}

/** A test name as a regular expression, in which placeholders such as `%s` match anything. */
export function patternOf(name: string): string {
  return name
    .split(/%[sdifjoO#$]/)
    .map((literal) => RegExp.escape(literal))
    .join('.*');
}
