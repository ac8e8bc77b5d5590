/** A setup file for `make test-times`: notes the processor time of each test file, for `times-reporter.ts`. It needs Linux. */
import { readFileSync } from 'node:fs';
import { beforeAll } from 'vitest';
// Every worker loads these once, so no single file is charged for them.
import '../../src/index.ts';
import '../../src/simulation/sdk.ts';

const TICKS_PER_SECOND = 100;

/** Of this process, and of the child processes that have ended: fields 14 to 17 in proc_pid_stat(5). */
function cpuSeconds(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const fromThird = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fromThird.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

// Setup files run before each test file is imported, so its own imports and the collection of its tests count.
const before = cpuSeconds();

// oxlint-disable-next-line no-empty-pattern -- vitest requires a pattern here
beforeAll(({}, file) => {
  return () => {
    Object.assign(file.meta, { cpuSeconds: cpuSeconds() - before });
  };
});
