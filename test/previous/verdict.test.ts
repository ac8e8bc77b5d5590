import { expect, test } from 'vitest';
import { problemsOf } from './verdict.ts';

const listed = {
  file: 'a',
  test: 'works',
  error: 'wording',
  kind: 'private detail',
  reason: 'It is reworded.',
};
const ran = (state, ...errors) => [{ file: 'a', errors: [], tests: [{ name: 'works', state, errors }] }];

test.each([
  ['a pass', ran('passed'), []],
  ['a listed failure', ran('failed', 'other wording'), [listed]],
  ['an exception for a skipped test', ran('skipped'), [listed]],
  ['an exception for a file that was not selected', ran('passed'), [{ ...listed, file: 'b' }]],
])('accepts %s', (_, results, exceptions) => {
  expect(problemsOf(results, exceptions, ['a', 'b'])).toEqual([]);
});

test.each([
  ['a failure', ran('failed', 'paid twice'), [], 'a > works: paid twice'],
  ['another failure of a listed test', ran('failed', 'wording', 'paid twice'), [listed], 'paid twice'],
  [
    'a failure that is listed for another file',
    ran('failed', 'wording'),
    [{ ...listed, file: 'b' }],
    'wording',
  ],
  ['a test that was cut off', ran('pending'), [listed], 'did not finish'],
  ['a file that does not load', [{ file: 'a', errors: ['no module'], tests: [] }], [listed], 'a: no module'],
  ['an exception for a test that passes', ran('passed'), [listed], 'the test passes'],
  ['an exception for an unknown test', ran('passed'), [{ ...listed, test: 'other' }], 'no such test'],
  ['an exception for an unknown file', ran('passed'), [{ ...listed, file: 'c' }], 'no such file'],
  ['a run without files', [], [], 'no test file'],
])('reports %s', (_, results, exceptions, problem) => {
  expect(problemsOf(results, exceptions, ['a', 'b'])).toEqual([expect.stringContaining(problem)]);
});
