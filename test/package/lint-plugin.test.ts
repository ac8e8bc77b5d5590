/** `conclave/eslint` from the installed package, with the configurations that its reference prints. */
import { execa } from 'execa';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { blocksByHeading, root, textOf } from '../support/docs.ts';
import { installPackage } from '../support/packed-package.ts';

const cwd = mkdtempSync(join(tmpdir(), 'conclave-lint-'));
afterAll(() => rmSync(cwd, { recursive: true, force: true }));

const printed = (language) => blocksByHeading(textOf('docs/reference/eslint.md'), language).get('Set up')[0];
const write = (name, text) => writeFileSync(join(cwd, name), text);
const node = (...words) => execa(process.execPath, words, { cwd, reject: false, all: true });
const tool = (path) => join(root, 'node_modules', path);

beforeAll(async () => {
  await installPackage(cwd);
  symlinkSync(tool('eslint'), join(cwd, 'node_modules/eslint'));
  write('package.json', '{ "type": "module" }');
  write(
    'order.js',
    `import { defineTask } from 'conclave';
    export default defineTask('order').handle(async (_, { step }) => {
      let isPaid = false;
      await step('pay', () => (isPaid = true));
      return isPaid;
    });`,
  );
});

test.each([
  ['eslint.config.mjs', 'js', [tool('eslint/bin/eslint.js')]],
  ['oxlint.json', 'json', [tool('oxlint/bin/oxlint')]],
  // The configuration has no types, so under this name it also loads on a Node that cannot strip them.
  ['oxlint.mjs', 'ts', [tool('oxlint/bin/oxlint')]],
])('the linter reports a mistake with %s', async (file, language, command) => {
  write(file, printed(language));
  const { exitCode, all } = await node(...command, '--config', file, 'order.js');
  expect(all).toContain("Step 'pay' changes `isPaid`");
  expect(exitCode).toBe(1);
});

test("its types fit ESLint's, for import and for require", async () => {
  const use = `export const config = defineConfig(conclave.configs.recommended, { plugins: { conclave } });`;
  write(
    'a.mts',
    `import conclave from 'conclave/eslint'; import { defineConfig } from 'eslint/config'; ${use}`,
  );
  write(
    'b.cts',
    `import conclave = require('conclave/eslint'); import { defineConfig } from 'eslint/config'; ${use}`,
  );
  const { all, exitCode } = await node(
    tool('typescript-native/bin/tsc'),
    '--strict',
    '--noEmit',
    '--module',
    'nodenext',
    'a.mts',
    'b.cts',
  );
  expect([all, exitCode]).toEqual(['', 0]);
});
