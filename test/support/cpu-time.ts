/** A setup file for `make test-times`: notes the processor time of each test file, for `times-reporter.ts`. It needs Linux. */
import { readFileSync } from 'node:fs';
import { beforeAll } from 'vitest';

const TICKS_PER_SECOND = 100;

/** Of this process, and of the child processes that have ended: fields 14 to 17 in proc_pid_stat(5). */
function cpuSeconds(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const fromThird = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fromThird.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

// Imports are left out, because the files of one worker share them.
// oxlint-disable-next-line no-empty-pattern -- vitest requires a pattern here
beforeAll(({}, file) => {
  const before = cpuSeconds();
  return () => {
    Object.assign(file.meta, { cpuSeconds: cpuSeconds() - before });
  };
});
