/** `make test` stays within its time, and keeps a real server for every main feature. These tests read recorded times, and measure none. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sumOf } from '../src/lib/sum.ts';
import { longFiles, onRealServer, recordedTimes } from './selection.ts';
import { root, textOf } from './support/docs.ts';

/** With the imports and the runner, this fills two cores for about two minutes. */
const QUICK_CPU_SECONDS_MAX = 160;

const times = recordedTimes();

test('every recorded file exists', () => {
  const gone = [...times.keys()].filter((file) => !existsSync(join(root, file)));
  expect(gone, 'rename or remove their rows in test/times.tsv').toEqual([]);
});

test('the quick files fit into their budget', () => {
  const long = new Set(longFiles(times));
  const seconds = sumOf([...times], ([file, { cpu }]) => (long.has(file) ? 0 : cpu));
  expect(seconds, 'make some cheaper, or lower QUICK in test/selection.ts').toBeLessThan(
    QUICK_CPU_SECONDS_MAX,
  );
});

test.each(Object.entries(onRealServer))('a quick file tests %s on a real server', (_, file) => {
  expect(textOf(file)).toContain('withServer(');
  expect(longFiles(new Map([[file, { cpu: 100, wall: 100 }]]))).toEqual([]);
});

test('a file is long if it computes much or waits long', () => {
  const rows = { quick: { cpu: 0.1, wall: 1 }, busy: { cpu: 30, wall: 1 }, waiting: { cpu: 0.1, wall: 60 } };
  expect(longFiles(new Map(Object.entries(rows)))).toEqual(['busy', 'waiting']);
});
