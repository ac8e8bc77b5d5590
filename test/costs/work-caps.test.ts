/**
 * Caps the work of each main operation, so that many small additions cannot add up unnoticed. Nothing rewrites `work-counts.json`: to
 * change a cap on purpose, copy the figures that `make work-counts` prints, and say why in the commit.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, describe, expect, test } from 'vitest';
import { root } from '../support/docs.ts';

/** An operation may take this much more than is recorded. */
const HEADROOM = 0.03;

const recorded = JSON.parse(readFileSync(join(import.meta.dirname, 'work-counts.json'), 'utf8'));
/** Each major version of Node allocates differently, and so does a build with pointers of four bytes. */
const engine = `Node ${process.versions.node.split('.')[0]}`;
const hasWidePointers =
  process.arch.endsWith('64') && !process.config.variables.v8_enable_pointer_compression;

let counted;
beforeAll(async () => {
  const { stdout } = await execa(process.execPath, [join(import.meta.dirname, 'work-counts.mjs')]);
  counted = JSON.parse(stdout);
});

function expectNear(found: number, record: number): void {
  expect(found, `it exceeds the recorded ${record}; see docs/internals/costs.md`).toBeLessThanOrEqual(
    record * (1 + HEADROOM),
  );
  expect(
    found,
    `it is far below the recorded ${record}: record the gain, or repair the count`,
  ).toBeGreaterThan(record / 2);
}

describe.each(['task', 'workflow', 'call', 'vote'])('a %s', (operation) => {
  test('stays within its cap of function calls', () => {
    expectNear(counted.calls[operation], recorded.calls[operation]);
  });

  test.runIf(hasWidePointers && engine in recorded.bytes)('stays within its cap of allocated bytes', () => {
    expectNear(counted.bytes[engine][operation], recorded.bytes[engine][operation]);
  });
});

test('loading the package does not make V8 keep a built-in prototype as a slow dictionary', async () => {
  const program = `
    for (const file of fs.globSync('dist/lib/part-*.cjs')) require(path.resolve(file));
    const isSlow = ({ prototype }) => !%HasFastProperties(prototype);
    fs.writeSync(1, [String, Array, Object, Map, RegExp, Promise].filter(isSlow).map(({ name }) => name).join());
    process.exit(0);`;
  const { stdout } = await execa(process.execPath, ['--allow-natives-syntax', '-e', program], { cwd: root });
  expect(stdout).toBe('');
});
