/**
 * Runs the tests that test/chaos/table.ts names, including the long ones, and reports whether each fault is withstood. `make
 * fault-table` runs all faults; `make fault-table ONLY='3 9'` runs those with these numbers.
 */
import { execa } from 'execa';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Fault, Part, Test } from '../../test/chaos/faults/fault.ts';
import { faults, type Verdict } from '../../test/chaos/table.ts';
import { patternOf, root } from './mutation.ts';

interface Result {
  readonly file: string;
  readonly fullName: string;
  readonly status: string;
}

const numbers = process.argv.slice(2).map(Number);
const wanted = faults.filter(({ number }) => numbers.length === 0 || numbers.includes(number));
const results = await run(wanted.flatMap(({ parts }) => parts.flatMap(testsOf)));
const verdicts = wanted.map(tell);
console.log(
  `${verdicts.filter((verdict) => verdict === 'held').length} of ${verdicts.length} faults are held`,
);
process.exitCode = verdicts.includes('FAILED') ? 1 : 0;

/** Runs each file once, with its output on the terminal. */
async function run(tests: readonly Test[]): Promise<readonly Result[]> {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-faults-'));
  const report = join(folder, 'report.json');
  const files = [...new Set(tests.map(({ file }) => file))];
  const names = [...new Set(tests.map(({ name }) => name))].map((name) => `${patternOf(name)}$`);
  const flags = ['run', '--reporter', 'default', '--reporter', 'json', '--outputFile.json', report];
  await execa(
    join(root, 'node_modules', '.bin', 'vitest'),
    [...flags, '--testNamePattern', names.join('|'), ...files],
    {
      cwd: root,
      env: { FAULTS: 'all' },
      reject: false,
      stdin: 'ignore',
      stdout: 'inherit',
      stderr: 'inherit',
    },
  );
  const found = resultsIn(report);
  rmSync(folder, { recursive: true });
  return found;
}

function resultsIn(report: string): readonly Result[] {
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as {
    readonly testResults: readonly {
      readonly name: string;
      readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
    }[];
  };
  return testResults.flatMap(({ name, assertionResults }) =>
    assertionResults.map((each) => ({ ...each, file: name })),
  );
}

function tell({ number, fault, parts }: Fault): Verdict {
  const told = parts.map((part) => ({ part, verdict: judge(part) }));
  const verdict = told.some((each) => each.verdict === 'FAILED')
    ? 'FAILED'
    : told.some((each) => each.verdict === 'held')
      ? 'held'
      : 'not here';
  console.log(`${String(number).padStart(2)} ${verdict.padEnd(8)} ${fault}`);
  for (const each of told) console.log(`     ${each.verdict.padEnd(8)} ${each.part.when}${why(each.part)}`);
  return verdict;
}

function why(part: Part): string {
  return 'notHere' in part ? `: ${part.notHere}` : '';
}

function testsOf(part: Part): readonly Test[] {
  return 'tests' in part ? part.tests : [];
}

/** True if all its tests ran and passed. A skipped test does not count as passed. */
function judge(part: Part): Verdict {
  const fates = testsOf(part).map(fateOf);
  if (fates.includes('FAILED')) return 'FAILED';
  return fates.length === 0 || fates.includes('not here') ? 'not here' : 'held';
}

/** A test's outcome. A parameterised test must pass in all its rows. */
function fateOf({ file, name }: Test): Verdict {
  const pattern = new RegExp(`${patternOf(name)}$`);
  const found = results.filter((each) => each.file.endsWith(file) && pattern.test(each.fullName));
  if (found.length === 0 || found.some(({ status }) => status === 'failed')) return 'FAILED';
  return found.every(({ status }) => status === 'passed') ? 'held' : 'not here';
}
