/** `conclave up` names the leader although a process of an earlier fleet answers first. */
import { expect, test } from 'vitest';
import { statusWithLeader } from '../../../src/cli/up/led-status.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const stale = { leader: null, term: 3 };

test('asks again after a status without a leader', async () => {
  const replies = [stale, stale, { leader: 'agent_1', term: 1 }];
  const fleet = { status: () => Promise.resolve(replies.shift() ?? stale) };
  expect(await statusWithLeader(fleet, PATIENCE_MS)).toEqual({ leader: 'agent_1', term: 1 });
});

test('returns the status without a leader once its time has passed', async () => {
  expect(await statusWithLeader({ status: () => Promise.resolve(stale) }, 1)).toBe(stale);
});
