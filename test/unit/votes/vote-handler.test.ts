import { expect, test } from 'vitest';
import { ballotIn } from '../../../src/runtime/agent/vote-handler.ts';

test('a choice for a proposal without choices is an error that names both', () => {
  expect(() => ballotIn({ id: 'p' }, { choice: 'block' })).toThrow(/`choice`.*`choices`/);
});

test('beside a decision, such a choice is ignored', () => {
  expect(ballotIn({ id: 'p' }, { decision: 'reject', choice: 'block' })).toEqual({
    proposal: 'p',
    decision: 'reject',
  });
});
