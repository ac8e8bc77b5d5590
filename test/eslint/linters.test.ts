/** The rules of `conclave/eslint`, in the real ESLint with both parsers, and in the real oxlint. */
import typescriptParser from '@typescript-eslint/parser';
import { Linter } from 'eslint';
import { execa } from 'execa';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import conclave from '../../src/eslint/index.ts';
import { root } from '../support/docs.ts';
import { page, samples } from './samples.ts';

const linter = new Linter();
const { recommended } = conclave.configs;

describe.each([
  ['its own parser', {}, samples.filter(({ isTypeScript }) => !isTypeScript)],
  ['the parser of typescript-eslint', { parser: typescriptParser }, samples],
])('ESLint with %s', (_, languageOptions, parsable) => {
  test.each(parsable)('reports $rules in $title', ({ code, rules }) => {
    const messages = linter.verify(code, [{ languageOptions }, recommended]);
    expect(messages.map(({ ruleId, message }) => ruleId ?? message)).toEqual(
      rules.map((rule) => `conclave/${rule}`),
    );
    for (const { message } of messages) expect(message).not.toContain('{{');
  });
});

test('oxlint reports the same', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'conclave-oxlint-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const fileOf = (index) => `${index}.${samples[index].isTypeScript ? 'ts' : 'js'}`;
  for (const [index, { code }] of samples.entries()) writeFileSync(join(cwd, fileOf(index)), code);
  const jsPlugins = [join(root, 'src/eslint/index.ts')];
  writeFileSync(
    join(cwd, '.oxlintrc.json'),
    JSON.stringify({ jsPlugins, rules: recommended.rules, categories: { correctness: 'off' } }),
  );

  const words = [join(root, 'node_modules/oxlint/bin/oxlint'), '--format', 'json'];
  const { stdout } = await execa(process.execPath, words, { cwd, reject: false });
  const { diagnostics } = JSON.parse(stdout);
  const foundIn = (file) =>
    diagnostics.filter(({ filename }) => filename === file).map(({ code, message }) => code ?? message);
  expect(samples.map(({ title }, index) => [title, foundIn(fileOf(index))])).toEqual(
    samples.map(({ title, rules }) => [title, rules.map((rule) => `conclave(${rule})`)]),
  );
});

test('a message is at the mistake, and names the step, the variable and the remedy', () => {
  const code = `defineWorkflow('order').handle(async (_, { step }) => {
    let isPaid = false;
    await step('pay', () => (isPaid = true));
    return isPaid;
  });`;
  // A configuration may also list the plugin itself.
  expect(linter.verify(code, [recommended, { plugins: { conclave } }])).toMatchObject([
    {
      line: 3,
      column: 30,
      message: expect.stringMatching(/^Step 'pay' changes `isPaid`.* Return the value from the step/),
    },
  ]);
});

test('the reference has an example of each rule', () => {
  expect([...page.keys()].filter((heading) => /^[a-z-]+$/.test(heading)).sort()).toEqual(
    Object.keys(conclave.rules).sort(),
  );
});

test('every recommended rule fails a run', () => {
  expect(new Set(Object.values(recommended.rules))).toEqual(new Set(['error']));
});
