/** Runs the tests of `conclave/ai` with version 6 of the AI SDK. Version 7 is the locked one. */
import { execa } from 'execa';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../support/docs.ts';
import { folderWith } from './support/packages.ts';

const groups = [
  ['6.0.359', 'durable, chat'],
  ['6.0.359', 'turns'],
  ['6.0.359', 'differential'],
  ['6.0.359', 'history, options'],
  ['6.0.359', 'unfinished, providers'],
];

test.for(groups)(
  'conclave/ai works with version %s of the AI SDK: %s',
  async ([version, group], { skip, signal }) => {
    const files = group.split(', ');
    const cwd = (await folderWith(`ai@${version}`)) ?? skip();
    const env = { AI_PACKAGE: join(cwd, 'node_modules/ai/dist/index.mjs'), TESTS: undefined, NO_COLOR: '1' };
    // One process loads the sources once for all files.
    const vitest = [
      'node_modules/vitest/vitest.mjs',
      'run',
      '--no-file-parallelism',
      ...files.map((name) => `test/ai/${name}.test.ts`),
    ];
    const { all, exitCode } = await execa(process.execPath, vitest, {
      cwd: root,
      env,
      all: true,
      reject: false,
      cancelSignal: signal,
    });
    expect(exitCode, all).toBe(0);
    expect(all).toMatch(new RegExp(`Test Files +${files.length} passed`));
    expect(all).not.toContain('SKIPPED');
  },
);
