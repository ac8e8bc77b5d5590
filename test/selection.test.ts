/** Every test file runs somewhere, and `make test` and `.ci/run` stay within their times. These tests read recorded times, and measure none. */
import { execa } from 'execa';
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sumOf } from '../src/lib/sum.ts';
import { covers, filesOf, onRealServer, recordedTimes, releaseGroups, setOf, testSets } from './selection.ts';
import { root, textOf } from './support/docs.ts';

/** With the shared imports and the runner, the quick set fills two slow cores for at most two minutes. */
const cpuSecondsMax = { quick: 125, long: 2_150 };

const times = recordedTimes();
const files = Object.fromEntries(testSets.map((set) => [set, filesOf(set)]));
const inCi = [...files.quick, ...files.long];
const forRelease = [...files.release, ...files.waiting];

test('every file that vitest finds is in exactly one set', async () => {
  const { stdout } = await execa(join(root, 'node_modules/.bin/vitest'), ['list', '--filesOnly', '--json'], {
    cwd: root,
    env: { TESTS: undefined },
  });
  const found = JSON.parse(stdout).map(({ file }) => relative(root, file));
  expect(Object.values(files).flat().sort()).toEqual(found.sort());
});

test('every recorded file exists', () => {
  const gone = [...times.keys()].filter((file) => !existsSync(join(root, file)));
  expect(gone, 'rename or remove their rows in test/times.tsv').toEqual([]);
});

test.each(Object.entries(cpuSecondsMax))('the %s files fit into their budget', (set, max) => {
  const seconds = sumOf(files[set], (file) => times.get(file)?.cpu ?? 0);
  expect(seconds, 'make some cheaper, or move them to a later set in test/selection.ts').toBeLessThan(max);
});

test.each(Object.entries(onRealServer))('a quick file tests %s on a real server', (_, file) => {
  expect(textOf(file)).toContain('withServer(');
  expect(setOf(file, { cpu: 100, wall: 100 })).toBe('quick');
});

test('each feature has a quick file', () => {
  const features = `
    elect vote panel placement failing-agents daemon workflow plain-actors rooms machines schedule limit source hook
    /ai/ pages eslint metric http sign-in /cli console archive cold backup restore output version keys`;
  const lacking = features.match(/\S+/g).filter((word) => !files.quick.some((file) => file.includes(word)));
  expect(lacking, 'add a file to the samples in test/selection.ts').toEqual([]);
});

test('a file is long if it computes much or waits long', () => {
  const rows = [undefined, { cpu: 0.1, wall: 1 }, { cpu: 30, wall: 1 }, { cpu: 0.1, wall: 60 }];
  expect(rows.map((time) => setOf('test/new.test.ts', time))).toEqual(['quick', 'quick', 'long', 'long']);
});

test('a file of a release group is in the waiting set if it mostly waits', () => {
  const rows = [undefined, { cpu: 30, wall: 90 }, { cpu: 10, wall: 90 }];
  expect(rows.map((time) => setOf('test/e2e/new.test.ts', time))).toEqual(['release', 'release', 'waiting']);
});

describe.each(Object.entries(releaseGroups))('the release group of %s', (_, group) => {
  test('keeps a file in CI', () => {
    expect(inCi).toContain(group.inCi);
  });

  test('lists only files that exist', () => {
    expect(group.files.filter((path) => !forRelease.some((file) => covers(path, file)))).toEqual([]);
  });
});

test('CI neither builds the nats command nor fetches other runtimes and packages', () => {
  const costly = /\/support\/(nats-command|other-runtimes|packages|packed-package|reader)\.ts'/;
  const importers = inCi.filter((file) => costly.test(textOf(file)));
  expect(importers, 'add them to a release group in test/selection.ts').toEqual([]);
});
