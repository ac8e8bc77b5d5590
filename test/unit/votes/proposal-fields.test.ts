/** What follows from the table of a proposal's fields: stored options, and sizes. */
import { describe, expect, test } from 'vitest';
import { proposalBytes, proposalOptionRows } from '../../../src/domain/base/proposal-fields.ts';
import { ProposeSchema } from '../../../src/wire/messages/votes.ts';
import { proposalRequest } from '../../../src/runtime/leader/requests/submission.ts';
import { decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import { validatorFor } from '../../../src/wire/validation/validator.ts';
import { accept, Harness } from '../support/harness.ts';

/** For each option, the fields of a request that give it. */
const samples = {
  panel: { panel: ['dns', 'edr'], needs: 2, choices: ['isolate', 'watch'] },
  distinct: { panel: ['dns', 'edr'], distinct: true },
};

function proposed(fields: object) {
  const fleet = new Harness();
  fleet.join('leader');
  const body = { type: 'verdict', ...fields };
  expect(validatorFor(ProposeSchema).check(body).kind).toBe('ok');
  return { fleet, verdict: decidePropose(fleet, proposalRequest(body), { key: 'key', digest: 'body' }) };
}

test.each(proposalOptionRows)('the option %s is stored', (name, { requestFields }) => {
  expect(Object.keys(samples[name])).toEqual(expect.arrayContaining([...requestFields]));
  const { fleet, verdict } = proposed(samples[name]);
  expect(fleet.proposal(accept(verdict)).spec).toHaveProperty(name);
});

describe('the sizes of the released formats', () => {
  const ballot = { decision: 'approve', reason: 'fine', at: 1 };
  const spec = {
    type: 'verdict',
    description: 'Isolate the host?',
    data: { host: 'web-1' },
    proposer: 'client',
    electorate: [{ id: 'ada', weight: 1_000 }],
    outsiders: ['auditor'],
    people: { names: ['alice'], approvals: 1 },
  };
  const plain = { spec, ballots: new Map([['ada', ballot]]), peopleBallots: new Map([['alice', ballot]]) };
  const panel = {
    spec: {
      ...spec,
      data: undefined,
      electorate: [],
      outsiders: [],
      people: null,
      panel: { seats: ['dns', 'edr'], needs: 2 },
    },
    ballots: new Map([['dns', { ...ballot, agent: 'ada' }]]),
    peopleBallots: new Map(),
  };
  const seatErrors = [{ seat: 'edr', agent: 'bob', message: 'the feed is down', at: 1, count: 1 }];

  // These are part of the stored formats: a difference changes what a replay counts.
  test.each([
    ['a vote of agents and people', plain, 401],
    ['a panel', panel, 350],
    ['a panel with an error, after a hold', { ...panel, seatErrors, resumedAt: 1 }, 422],
  ])('%s', (_, proposal, bytes) => {
    expect(proposalBytes(proposal)).toBe(bytes);
  });
});
