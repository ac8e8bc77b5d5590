/** Runs the tests of `conclave/ai` with version 7 of the AI SDK, which needs Node 22 and so cannot be a locked package. */
import { execa } from 'execa';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from '../support/docs.ts';
import { otherNode } from '../support/other-runtimes.ts';

const VERSION = '7.1.5';

test('conclave/ai works with version 7 of the AI SDK on Node 22', async ({ skip, signal }) => {
  const node = (await otherNode(22)) ?? skip();
  const cwd = mkdtempSync(join(tmpdir(), 'conclave-ai-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, 'package.json'), '{}');
  const install = [
    'install',
    '--prefer-offline',
    '--ignore-scripts',
    '--engine-strict=false',
    `ai@${VERSION}`,
  ];
  const installed = await execa('npm', install, { cwd, reject: false });
  if (installed.failed) {
    process.stdout.write(`SKIPPED: ai@${VERSION} cannot be installed: ${installed.stderr.split('\n')[0]}\n`);
    skip();
  }
  const env = { AI_PACKAGE: join(cwd, 'node_modules/ai/dist/index.js'), TESTS: undefined, NO_COLOR: '1' };
  // One process loads the sources once for both files.
  const vitest = [
    'node_modules/vitest/vitest.mjs',
    'run',
    '--no-file-parallelism',
    'test/ai/durable.test.ts',
    'test/ai/chat.test.ts',
  ];
  const { all, exitCode } = await execa(node, vitest, {
    cwd: root,
    env,
    all: true,
    reject: false,
    cancelSignal: signal,
  });
  expect(exitCode, all).toBe(0);
  expect(all).toMatch(/Test Files +2 passed/);
  // The tests of `toolApproval` run only with version 7.
  expect(all).not.toContain('skipped');
});
