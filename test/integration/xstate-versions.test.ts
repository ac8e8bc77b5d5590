/** `conclave/machines` uses private parts of XState, so its tests also run on both ends of the allowed versions. */
import { execa } from 'execa';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, type TestContext } from 'vitest';
import { root, textOf } from '../support/docs.ts';
import { newestXState, otherXState } from '../support/other-runtimes.ts';

const range: string = JSON.parse(textOf('package.json')).dependencies.xstate;
const installed: string = JSON.parse(textOf('node_modules/xstate/package.json')).version;
/** Tests of the protocol's own charts. They need `xstate/graph`, which the oldest version lacks; there, the tests in fleets run those charts. */
const ownCharts = ['agent', 'coordinator', 'election', 'records'];
/**
 * These are about what the fleet and its clients do with an instance. They use XState only in ways that the other files compare
 * with a live actor, and they are the slowest.
 */
const aboutFleets = ['actor-slots', 'check', 'clients', 'deployment', 'fleet-equivalence'];
/** Each test runs a whole suite, whose own tests have the usual limit for hangs. */
const wholeSuite = { timeout: 1_200_000 };

test.for([
  ['oldest', () => range.slice(1)],
  ['newest', () => newestXState(range)],
] as const)(
  'the machine tests pass on the %s XState that package.json allows',
  wholeSuite,
  async ([, find], context) => {
    const version = (await find()) ?? context.skip();
    // The rest of the suite has run them on this one.
    if (version !== installed) await runOn(version, ['src', 'actors', 'test'], context);
  },
);

test(
  "the machine tests pass when the user's machines come from the oldest XState that the guide names",
  wholeSuite,
  async (context) => {
    const [, minor] = /XState machine \((5\.\d+) or a later/.exec(textOf('docs/guides/statecharts.md')) ?? [];
    expect(minor).toBeDefined();
    await runOn(`${minor}.0`, ['test'], context);
  },
);

/** Runs them in a copy of the project in which the folders `importers` find that version. */
async function runOn(
  version: string,
  importers: readonly string[],
  { skip, signal }: TestContext,
): Promise<void> {
  const xstate = (await otherXState(version)) ?? skip();
  const cwd = mkdtempSync(join(tmpdir(), 'conclave-xstate-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const name of ['src', 'actors', 'test', 'package.json', 'tsconfig.json', 'vitest.config.ts'])
    cpSync(join(root, name), join(cwd, name), { recursive: true });
  for (const name of [...aboutFleets, ...(version === range.slice(1) ? ownCharts : [])])
    rmSync(join(cwd, `test/machines/${name}.test.ts`));
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
  const copy = join(cwd, 'other/node_modules');
  mkdirSync(copy, { recursive: true });
  cpSync(xstate, join(copy, 'xstate'), { recursive: true });
  for (const folder of importers) symlinkSync(copy, join(cwd, folder, 'node_modules'));

  const words = ['run', 'test/machines/', '--maxWorkers=1', '--reporter=json', '--outputFile=report.json'];
  const { stderr, exitCode } = await execa(join(root, 'node_modules/.bin/vitest'), words, {
    cwd,
    env: { TESTS: undefined, SAMPLES: undefined },
    cancelSignal: signal,
    reject: false,
  });
  const report = JSON.parse(readFileSync(join(cwd, 'report.json'), 'utf8')) as Report;
  const failures = report.testResults.flatMap(({ message, assertionResults }) => [
    ...(message === '' ? [] : [message]),
    ...assertionResults.flatMap(({ title, failureMessages }) =>
      failureMessages.map((text) => `${title}: ${text}`),
    ),
  ]);
  expect(failures, `on XState ${version}`).toEqual([]);
  expect(exitCode, stderr).toBe(0);
  expect(report.numPassedTests).toBeGreaterThan(0);
}

interface Report {
  readonly numPassedTests: number;
  readonly testResults: readonly {
    readonly message: string;
    readonly assertionResults: readonly {
      readonly title: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}
