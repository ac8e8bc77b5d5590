import { relative } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { filesOf, recordedTimes, testSets } from './test/selection.ts';

/** One of the sets of `test/selection.ts`, or `timed`, which runs all files and notes their CPU time. Default: all. */
const choice = process.env['TESTS'];
const set = testSets.find((name) => name === choice);
const times = recordedTimes();
const root = import.meta.dirname.replaceAll(/\W/g, '\\$&');
const execArgv = [
  ...['--import', new URL('test/support/built-threads.mjs', import.meta.url).href],
  // Simulations make much garbage that dies young.
  ...['--min-semi-space-size=64', '--max-semi-space-size=64'],
  // `test/ai/other-versions.test.ts` sets this.
  ...(process.env['AI_PACKAGE'] === undefined ? [] : ['--import=./test/ai/support/other-sdk.mjs']),
];

/** A file that takes minutes and begins last would leave the machine idle. */
class LongestFirst extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const wallOf = ({ moduleId }: TestSpecification): number =>
      times.get(relative(import.meta.dirname, moduleId))?.wall ?? 0;
    return Promise.resolve(
      files.toSorted((a, b) => wallOf(b) - wallOf(a) || a.moduleId.localeCompare(b.moduleId)),
    );
  }
}

export default defineConfig({
  test: {
    // Processes, not threads: tests start servers, send signals and read exit codes.
    pool: 'forks',
    execArgv,
    setupFiles: [
      'test/support/seed-properties.ts',
      'test/support/held-logs.ts',
      ...(choice === 'timed' ? ['test/support/cpu-time.ts'] : []),
    ],
    // Node loads these directly: the runner would turn every use of an import into a call.
    server: { deps: { external: [new RegExp(`^${root}/(src|actors|test/simulation/support)/.*\\.ts$`)] } },
    // Many tests wait for other processes, so this is more than two cores. With further workers, those processes starve past their timeouts.
    // The waiting set runs beside the release set, and adds about a fifth of a core.
    maxWorkers: set === 'waiting' ? 2 : 3,
    // Tests that are marked as concurrent mostly wait.
    maxConcurrency: 10,
    // Only catches hangs: a slow machine must not fail a test.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 120_000 } },
    // A promise that nobody handles fails the run even if every expectation held.
    dangerouslyIgnoreUnhandledErrors: false,
    sequence: { sequencer: LongestFirst },
    // Files share processes, so that what they import is loaded once; each file ends what it started.
    isolate: false,
    // Tests start the command many hundred times, and compiling is a third of each start.
    env: { NODE_COMPILE_CACHE: `${import.meta.dirname}/dist/code-cache` },
    include: set === undefined ? ['{test,examples}/**/*.test.ts'] : filesOf(set),
  },
});
