/**
 * How long the package takes to start, against a Node that does nothing: in processor time, which a busy machine stretches for
 * both alike. Each is measured in turn, and the least counts.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { program } from '../support/command.ts';

const TURNS = 15;
const root = join(import.meta.dirname, '../..');
const preload = join(root, 'test/support/cpu-at-exit.mjs');

const starts = {
  nothing: ['--eval', '0'],
  library: ['--input-type=module', '--eval', 'import "conclave"'],
  'testing library': ['--input-type=module', '--eval', 'import "conclave/testing"'],
  command: [program, '--help'],
} as const;
type Start = keyof typeof starts;

test("the library and the command start within a few times Node's own startup time", async () => {
  const least = new Map<Start, number>();
  for (let turn = 0; turn < TURNS; turn++) {
    for (const start of Object.keys(starts) as Start[])
      least.set(start, Math.min(least.get(start) ?? Infinity, await cpuOf(starts[start])));
  }
  const ratio = (start: Start): number => (least.get(start) ?? NaN) / (least.get('nothing') ?? NaN);
  // Node alone takes about 35 ms: 0.3 s for the libraries.
  expect(ratio('library')).toBeLessThan(9);
  expect(ratio('testing library')).toBeLessThan(9);
  expect(ratio('command')).toBeLessThan(5);
});

/** In microseconds. */
async function cpuOf(words: readonly string[]): Promise<number> {
  const { stdout } = await promisify(execFile)(process.execPath, ['--require', preload, ...words], {
    cwd: root,
    // Nothing of this machine's: with `NODE_EXTRA_CA_CERTS`, Node alone takes three times as long.
    env: {},
  });
  return Number(/\d+$/.exec(stdout)?.[0]);
}
