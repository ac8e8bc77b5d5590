/** The reader behind test/package/start-pages.test.ts notices a page that is wrong. */
import { expect, test } from 'vitest';
import { outputPattern, stepsOf, withValues } from '../../support/tutorial.ts';

test.each([
  ['shipped tea\n', 'shipped tea\n', true],
  ['shipped tea\n', 'reserved tea\nshipped tea\n', false],
  ['shipped tea\n', 'shipped tea\nagain\n', false],
  ['a.c\n', 'abc\n', false],
  ['says …\n', 'says ada\n', true],
  ['says …\n', 'says ada\nand bob\n', false],
  ['…\nstatus  done\n…\n', 'id 7\nstatus     done\n', true],
  ['TASK waits for TASK\n', 'a waits for b\n', false],
])('the printed output %j matches %j: %s', (printed, actual, isMatch) => {
  expect(outputPattern(printed).test(actual)).toBe(isMatch);
});

test('rejects code that the reader is not told to save', () => {
  expect(() => stepsOf('For example:\n\n```ts\nscan();\n```\n')).toThrow('does not say where to save');
});

test('reads an instruction that is wrapped', () => {
  expect(stepsOf('Add this to `a.ts`, above\n`await`:\n\n```ts\nscan();\n```\n')).toEqual([
    { kind: 'insert', file: 'a.ts', text: 'scan();\n', above: 'await' },
  ]);
});

test('rejects a placeholder that no command has printed', () => {
  expect(withValues('conclave task TASK', { TASK: '7' })).toBe('conclave task 7');
  expect(() => withValues('conclave task TASK', {})).toThrow('no command has printed TASK');
});
