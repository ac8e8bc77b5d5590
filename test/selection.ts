/**
 * Which test files `make test` runs, and in which order all files begin. Both follow from `times.tsv`, which `make test-times` records.
 * A file that has no row yet counts as quick.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** In seconds. `cpu` includes the processes that the file starts. `wall` is stretched by the files that ran beside it. */
export interface FileTime {
  readonly cpu: number;
  readonly wall: number;
}

export const TIMES_FILE = join(import.meta.dirname, 'times.tsv');

/** The most that a quick file takes. */
const QUICK: FileTime = { cpu: 1.4, wall: 8 };

/** A file that tests each main feature on a real nats-server. `make test` runs these whatever they take. */
export const onRealServer: Readonly<Record<string, string>> = {
  'elections, votes and tasks by capability': 'test/integration/fleet.test.ts',
  'fail-over after a kill': 'test/integration/wildcard-subscriber.test.ts',
  workflows: 'test/integration/steps.test.ts',
  'machines, schedules, limits, large values, cold tasks and output': 'test/integration/features.test.ts',
  'the HTTP API, metrics, the command and MCP': 'test/integration/surfaces.test.ts',
  'discovery for the nats command': 'test/integration/discovery.test.ts',
};

/** These check the whole source, so almost any change can fail them. `make test` runs them too. */
const overviews = ['test/tidy.test.ts', 'test/unit/costs-doc.test.ts'];

/** These are quick only once an earlier release has been built, which a fresh clone has yet to do. */
const needSetUp = new Set([
  'test/compat/older-leader-delete.test.ts',
  'test/compat/older-leader-versions.test.ts',
  'test/compat/output-0-3.test.ts',
]);

/** By path from the repository's root. */
export function recordedTimes(): Map<string, FileTime> {
  const [, ...rows] = readFileSync(TIMES_FILE, 'utf8').trim().split('\n');
  return new Map(
    rows.map((row) => {
      const [file = '', cpu, wall] = row.split('\t');
      return [file, { cpu: Number(cpu), wall: Number(wall) }];
    }),
  );
}

/** The files that `make test` leaves to `make test-long`. */
export function longFiles(times: ReadonlyMap<string, FileTime>): string[] {
  const kept = new Set([...Object.values(onRealServer), ...overviews]);
  const isLong = ([file, { cpu, wall }]: [string, FileTime]): boolean =>
    needSetUp.has(file) || (!kept.has(file) && (cpu > QUICK.cpu || wall > QUICK.wall));
  return [...times].filter(isLong).map(([file]) => file);
}
