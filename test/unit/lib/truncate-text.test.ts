import { expect, test } from 'vitest';
import { firstCharacters, truncated } from '../../../src/lib/cut-text.ts';

test.each([
  ['', '', ''],
  ['abc', 'abc', 'abc'],
  ['abcd', 'abc', 'ab…'],
  ['👍👍👍', '👍👍👍', '👍👍👍'],
  ['a👍👍👍', 'a👍👍', 'a👍…'],
  ['\udc4da\ud83d', '\ufffda\ufffd', '\ufffda\ufffd'],
])('truncates %j to three characters', (text, first, marked) => {
  expect([firstCharacters(text, 3), truncated(text, 3)]).toEqual([first, marked]);
});
