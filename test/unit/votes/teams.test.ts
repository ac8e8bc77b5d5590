/** Who must approve: teams, and somebody besides the verified submitter. */
import { expect, test } from 'vitest';
import { decideBallot, openProposal } from '../../../src/domain/votes/decide-proposals.ts';
import { wrongDeciders } from '../../../src/runtime/leader/requests/deciders.ts';
import { proposalRequest } from '../../../src/runtime/leader/requests/submission.ts';
import { questionOf } from '../../../src/sdk/steps/kinds/changed-ask.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { decodeTrusted, encode } from '../../../src/wire/encoding/codec.ts';
import { proposalText } from '../../../src/cli/output/proposal-text.ts';
import { rendered } from '../../../src/cli/output/styled.ts';
import { proposalView } from '../../../src/runtime/reads/views/views.ts';
import { Harness } from '../support/harness.ts';

const alice = { name: 'alice', isVerified: true };
const asker = { id: '01M8343KJ8ZWZFWXP000000000', type: 'respond' };
const oncall = { teams: ['oncall'] };
const either = { people: ['alice', 'bob'], approvals: 1 };

/** A ballot is `name`, `name/team`, and after a space any decision but `approve`. */
function vote(deciders, submitter, ballots, sender) {
  const fleet = new Harness();
  fleet.join('leader');
  const request = { ...proposalRequest({ type: 'isolate', ...deciders }), submitter, sender, asker };
  const { id } = openProposal(fleet, request, null);
  const codes = ballots.map((text) => {
    const [who, decision = 'approve'] = text.split(' ');
    const [voter, team] = who.split('/');
    return decideBallot(fleet, { proposal: id, voter, team, by: 'person', decision, reason: null }).problem
      ?.code;
  });
  const stored = encode(snapshotOf(fleet.state, { lastHash: '' }), 'msgpack');
  expect(restore(decodeTrusted(stored)).state.proposals).toEqual(fleet.state.proposals);
  return codes.find((code) => code !== undefined) ?? fleet.proposal(id).status;
}

test.each([
  ['open', either, ['alice']],
  ['approved', either, ['alice', 'bob']],
  ['approved', either, ['bob']],
  ['rejected', either, ['alice', 'bob abstain']],
  ['rejected', either, ['alice reject']],
  ['open', { people: ['Alice', 'bob'], approvals: 1 }, ['Alice']],
  ['approved', { people: ['alice'] }, ['alice']],
  ['approved', { people: ['alice', 'bob', 'eve'], approvals: 2 }, ['alice', 'bob']],
  ['open', oncall, ['alice/oncall']],
  ['approved', oncall, ['alice/oncall', 'bob/oncall']],
  ['approved', { ...oncall, approvals: 2 }, ['alice/oncall', 'bob/oncall']],
  ['open', { ...oncall, people: ['alice'] }, ['alice/oncall']],
])("alice's verified request is %s with %j after %j", (outcome, deciders, ballots) => {
  expect(vote(deciders, alice, ballots)).toBe(outcome);
});

test("the command says that the submitter's approval is not counted", () => {
  const fleet = new Harness();
  fleet.join('leader');
  const request = { ...proposalRequest({ type: 'isolate', ...either }), submitter: alice, asker };
  const { id } = openProposal(fleet, request, null);
  decideBallot(fleet, { proposal: id, voter: 'alice', by: 'person', decision: 'approve', reason: null });
  expect(rendered(proposalText(proposalView(fleet.proposal(id))), false)).toMatch(/alice.*not counted/);
});

test.each([
  [oncall, ['bob/oncall'], 'open'],
  [oncall, ['bob/oncall', 'Bob/oncall'], 'open'],
  [oncall, ['bob/oncall', 'alice/oncall'], 'approved'],
  [oncall, ['bob/oncall', 'cy/oncall'], 'approved'],
  [oncall, ['bob/oncall reject'], 'rejected'],
  [either, ['alice'], 'open'],
  [either, ['alice', 'bob'], 'approved'],
  [either, ['alice abstain'], 'rejected'],
  [{ people: ['bob'] }, ['bob'], 'approved'],
])(
  'if alice has submitted and bob has sent the last message, %j with %j is %s',
  (deciders, ballots, outcome) => {
    expect(vote(deciders, alice, ballots, 'bob')).toBe(outcome);
  },
);

test('a name that is not verified excludes nobody', () => {
  expect(vote(either, { ...alice, isVerified: false }, ['alice'])).toBe('approved');
});

const both = { ...oncall, people: ['ciso', 'cto'] };

test.each([
  ['approved', { teams: ['oncall', 'soc'] }, ['bob/soc']],
  ['NOT_A_VOTER', oncall, ['bob/sales']],
  ['NOT_A_VOTER', oncall, ['bob']],
  ['NOT_A_VOTER', { people: ['ciso'] }, ['bob/oncall']],
  ['open', oncall, ['bob/oncall abstain']],
  ['rejected', { ...oncall, approvals: 2 }, ['bob/oncall', 'eve/oncall reject']],
  ['open', { teams: ['oncall', 'soc'], approvals: 2 }, ['bob/oncall', 'bob/soc']],
  ['ALREADY_VOTED', { ...oncall, approvals: 2 }, ['bob/oncall', 'bob/oncall reject']],
  ['open', both, ['ciso/oncall', 'cto']],
  ['open', both, ['ciso', 'bob/oncall', 'eve/oncall']],
  ['approved', both, ['ciso', 'cto', 'bob/oncall']],
  ['rejected', both, ['ciso abstain']],
  ['open', { ...both, approvals: 2 }, ['ciso', 'cto', 'bob/oncall']],
])('a vote is %s with %j after %j', (outcome, deciders, ballots) => {
  expect(vote(deciders, undefined, ballots)).toBe(outcome);
});

test('abstentions are bounded, and never keep out an approval', () => {
  const crowd = Array.from({ length: 256 }, (_, i) => `m${i}/oncall abstain`);
  expect(vote(oncall, undefined, [...crowd, 'bob/oncall abstain'])).toBe('CONFLICT');
  expect(vote(oncall, undefined, [...crowd, 'bob/oncall'])).toBe('approved');
});

test('teams take the options of people', () => {
  const fieldsOf = (given) => wrongDeciders({ ...oncall, ...given }).map(({ field }) => field);
  expect(fieldsOf({ approvals: 5, agents: false })).toEqual([]);
  expect(fieldsOf({ quorum: 1 })).toEqual(['quorum']);
  expect(fieldsOf({ panel: ['a'], choices: ['x', 'y'] })).toEqual(['choices']);
});

test('other teams make another question', () => {
  const questions = [{}, oncall, { teams: ['soc'] }].map((each) =>
    questionOf(() => ({ type: 'go', ...each })),
  );
  expect(new Set(questions).size).toBe(3);
});
