/** Proposals and ballots. */
import { describe, expect, it } from 'vitest';
import { capacityOf, fullFleet } from '../../../src/domain/capacity/fullness.ts';
import { peopleVotesIn } from '../../../src/domain/votes/open-votes.ts';
import {
  decideDeath,
  decideDrain,
  decideJoin,
  decideLeave,
} from '../../../src/domain/members/decide-members.ts';
import { decideBallot, decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import type { ProposalRequest } from '../../../src/domain/votes/proposal-request.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import type { Decision } from '../../../src/domain/base/events.ts';
import type { ProposalId } from '../../../src/domain/base/ids.ts';
import type { Settings } from '../../../src/domain/settings/settings.ts';
import {
  accept,
  agent,
  goneHolder,
  Harness,
  life,
  profileOf,
  proposalOf,
  refusalOf,
} from '../support/harness.ts';

/** More outside voters than a proposal may have. */
const crowd = Array.from({ length: 10_000 }, (_, i) => `v${i}`);

function fleetOf(...names: string[]): Harness {
  const fleet = new Harness();
  for (const name of names) fleet.join(name);
  return fleet;
}

/** Casts the ballot by the voter's own route: as an agent, or as a client for an outside voter. */
const cast = (fleet: Harness, proposal: ProposalId, voter: string, decision: Decision = 'approve') => {
  const isOutside = fleet.state.proposals.get(proposal)?.spec.outsiders.includes(voter) === true;
  return decideBallot(fleet, {
    proposal,
    voter,
    by: isOutside ? 'client' : 'agent',
    decision,
    reason: null,
  });
};

/** `a+ b- co`: a approves, b rejects, c abstains. */
function vote(fleet: Harness, proposal: ProposalId, votes: string): void {
  const decisions = { '+': 'approve', '-': 'reject', o: 'abstain' } as const;
  for (const each of votes.split(' ')) {
    accept(cast(fleet, proposal, each.slice(0, -1), decisions[each.slice(-1) as keyof typeof decisions]));
  }
}

const deadline = (fleet: Harness, id: ProposalId): void => {
  fleet.wait(fleet.proposal(id).spec.deadlineAt - fleet.at);
  decideTimer(fleet, { kind: 'feature', source: 'proposal.deadline', at: fleet.at, id });
};

describe('the electorate', () => {
  it('is the members that are alive when the proposal opens, and the outsiders it names', () => {
    const fleet = fleetOf('a', 'b', 'dead', 'left', 'draining');
    decideDeath(fleet, fleet.member('dead'), 'fell silent');
    decideLeave(fleet, fleet.member('left'));
    decideDrain(fleet, agent('draining'));
    const id = fleet.propose({ voters: ['bob'] });
    fleet.join('later');
    const { electorate, outsiders } = fleet.proposal(id).spec;
    expect(electorate).toEqual([
      { id: 'a', weight: 1_000 },
      { id: 'b', weight: 1_000 },
      { id: 'bob', weight: 1_000 },
    ]);
    expect(outsiders).toEqual(['bob']);
    expect(refusalOf(cast(fleet, id, 'later'))).toBe('NOT_A_VOTER');
  });

  it('has no duplicates, even if a member is also named or an outsider is named twice', () => {
    const fleet = fleetOf('a');
    const { electorate, outsiders } = fleet.proposal(fleet.propose({ voters: ['a', 'bob', 'bob'] })).spec;
    expect(electorate.map((voter) => voter.id)).toEqual(['a', 'bob']);
    expect(outsiders).toEqual(['bob']);
  });

  it('weighs by health as last reported', () => {
    const fleet = fleetOf('a', 'b');
    fleet.health.set('a', 0.25);
    const { electorate } = fleet.proposal(fleet.propose({ weighting: 'health', voters: ['bob'] })).spec;
    expect(electorate.map((voter) => voter.weight)).toEqual([250, 1_000, 1_000]);
  });

  it('weighs by priority, with a negative priority as 0', () => {
    const fleet = new Harness();
    fleet.join('a', { priority: 2.5 });
    fleet.join('b', { priority: -1 });
    const { electorate } = fleet.proposal(fleet.propose({ weighting: 'priority' })).spec;
    expect(electorate.map((voter) => voter.weight)).toEqual([2_500, 0]);
  });

  it('keeps its weights when the members change', () => {
    const fleet = fleetOf('a', 'b');
    const id = fleet.propose({ weighting: 'health' });
    fleet.health.set('a', 0);
    fleet.join('b', { priority: 100 });
    expect(fleet.proposal(id).spec.electorate.map((voter) => voter.weight)).toEqual([1_000, 1_000]);
  });
});

describe('a proposal', () => {
  it('keeps its request, and fills in quorum and deadline', () => {
    const fleet = fleetOf('a', 'b');
    const given = { type: 'change', description: 'why', data: { x: 1 }, proposer: 'eve' };
    expect(fleet.proposal(fleet.propose(given))).toMatchObject({
      status: 'open',
      openedAt: fleet.at,
      decidedAt: null,
      spec: { ...given, quorum: 0.5, weighting: 'equal', deadlineAt: fleet.at + 30_000, task: null },
    });
    const own = fleet.proposal(fleet.propose({ quorum: 0.9, timeoutMs: 77 }));
    expect(own.spec).toMatchObject({ quorum: 0.9, deadlineAt: fleet.at + 77 });
  });

  it.each<[string, Partial<ProposalRequest>, (fleet: Harness) => void]>([
    ['there are no members', {}, () => undefined],
    ['all members weigh 0', { weighting: 'priority' }, (fleet) => fleet.join('a', { priority: 0 })],
    [
      'all members have health 0',
      { weighting: 'health' },
      (fleet) => fleet.health.set(fleet.join('a').id, 0),
    ],
  ])('with zero total weight is refused: %s', (_, request, prepare) => {
    const fleet = new Harness();
    prepare(fleet);
    const types = fleet.typesOf(() => {
      expect(refusalOf(decidePropose(fleet, proposalOf(request), { key: 'k', digest: 'd' }))).toBe(
        'CONFLICT',
      );
    });
    expect(types).toEqual([]);
  });

  it('with outside voters needs no member', () => {
    expect(new Harness().propose({ voters: ['bob'] })).toBeTypeOf('string');
  });

  it.each<[string, Partial<Settings>, Partial<ProposalRequest>, string]>([
    ['proposals are open', { proposalsOpenMax: 1 }, {}, 'LIMIT_REACHED'],
    ['keys are remembered', { requestKeysMax: 1 }, {}, 'LIMIT_REACHED'],
    ['voters are named', {}, { voters: crowd }, 'TOO_LARGE'],
  ])('is refused when too many %s', (_, settings, request, code) => {
    const fleet = new Harness(settings);
    fleet.join('a');
    fleet.propose();
    const verdict = decidePropose(fleet, proposalOf(request), { key: 'k', digest: 'd' });
    expect(refusalOf(verdict)).toBe(code);
  });

  const people = { names: ['alice'], approvals: 1 };
  const ofPeople = { people, hasFleet: false };
  const verdictOn = (fleet, request) => decidePropose(fleet, proposalOf(request), { key: 'k', digest: 'd' });

  it('of people is bounded by bytes and not by number, and blocks no vote of agents', () => {
    const fleet = new Harness({ proposalsOpenMax: 2, keptBytesMax: 500_000 });
    fleet.join('a');
    const expense = { ...ofPeople, data: 'x'.repeat(10_000) };
    const ids = Array.from({ length: 10 }, () => fleet.propose(expense));
    expect(refusalOf(verdictOn(fleet, expense))).toBe('LIMIT_REACHED');
    expect(fullFleet('f', capacityOf(fleet.state, fleet.settings, 0)).names).toEqual(['peopleVotesBytes']);
    fleet.propose();
    fleet.propose();
    expect(refusalOf(verdictOn(fleet, {}))).toBe('LIMIT_REACHED');
    const ballot = { proposal: ids[0], voter: 'alice', by: 'person', decision: 'approve', reason: null };
    accept(decideBallot(fleet, ballot));
    accept(verdictOn(fleet, expense));
    expect(fleet.state.peopleVotes).toEqual(peopleVotesIn(fleet.state));
  });

  it('of people and agents counts until its agents have decided, and only against its like', () => {
    const fleet = new Harness({ proposalsOpenMax: 1 });
    fleet.join('a');
    const approve = (proposal) =>
      accept(decideBallot(fleet, { proposal, voter: 'a', by: 'agent', decision: 'approve', reason: null }));
    const first = fleet.propose({ people });
    expect(refusalOf(verdictOn(fleet, { people }))).toBe('LIMIT_REACHED');
    approve(fleet.propose());
    approve(first);
    expect(fleet.proposal(first).status).toBe('open');
    accept(verdictOn(fleet, { people }));
  });

  it('repeated with the same key returns the first one, and a different body is refused', () => {
    const fleet = fleetOf('a');
    const key = { key: 'k', digest: 'd' };
    const first = accept(decidePropose(fleet, proposalOf(), key));
    expect(accept(decidePropose(fleet, proposalOf(), key))).toBe(first);
    expect(refusalOf(decidePropose(fleet, proposalOf(), { key: 'k', digest: 'other' }))).toBe('CONFLICT');
    expect(fleet.state.proposals.size).toBe(1);
  });
});

describe('a ballot', () => {
  it('is kept with its reason and time', () => {
    const fleet = fleetOf('a', 'b', 'c');
    const proposal = fleet.propose();
    fleet.wait(3);
    accept(
      decideBallot(fleet, { proposal, voter: 'a', by: 'agent', decision: 'reject', reason: 'too early' }),
    );
    const ballot = { decision: 'reject', reason: 'too early', at: fleet.at };
    expect([...fleet.proposal(proposal).ballots]).toEqual([['a', ballot]]);
  });

  it('gets the same reply when repeated, even after the end, and a different ballot is refused', () => {
    const fleet = fleetOf('a', 'b', 'c');
    const id = fleet.propose();
    vote(fleet, id, 'a+');
    const types = fleet.typesOf(() => {
      expect(refusalOf(cast(fleet, id, 'a', 'approve'))).toBe('accepted');
      expect(refusalOf(cast(fleet, id, 'a', 'reject'))).toBe('ALREADY_VOTED');
    });
    expect(types).toEqual([]);
    deadline(fleet, id);
    expect(refusalOf(cast(fleet, id, 'a', 'approve'))).toBe('accepted');
    expect(refusalOf(cast(fleet, id, 'a', 'reject'))).toBe('ALREADY_VOTED');
  });

  it.each([
    ['a stranger', 'eve', 'NOT_A_VOTER'],
    ['a voter that comes after the end', 'c', 'PROPOSAL_CLOSED'],
  ])('of %s is refused', (_, voter, code) => {
    const fleet = fleetOf('a', 'b', 'c');
    const id = fleet.propose();
    vote(fleet, id, 'a+ b+');
    expect(fleet.proposal(id).status).toBe('approved');
    expect(refusalOf(cast(fleet, id, voter))).toBe(code);
  });

  it('on an unknown proposal is refused', () => {
    expect(refusalOf(cast(fleetOf('a'), 'nothing' as ProposalId, 'a'))).toBe('NOT_FOUND');
  });

  it('still counts under the next leader, exactly once', () => {
    const fleet = fleetOf('a', 'b', 'c', 'd', 'e');
    const id = fleet.propose();
    vote(fleet, id, 'a+ b+');
    fleet.lead('another');
    expect(fleet.typesOf(() => accept(cast(fleet, id, 'a')))).toEqual([]);
    expect(fleet.proposal(id).status).toBe('open');
    vote(fleet, id, 'c+');
    expect(fleet.proposal(id).status).toBe('approved');
  });
});

describe('a vote ends', () => {
  it.each([
    ['when the outcome cannot change: approved', 'a+ b+ c+', 'approved'],
    ['when the outcome cannot change: rejected', 'a- b- c-', 'rejected'],
    ['when a tie is certain', 'a- b- co', 'rejected'],
    ['when everybody has voted', 'a+ bo co do e-', 'rejected'],
    ['when everybody has voted, and abstentions are the quorum', 'a+ bo co do eo', 'approved'],
  ])('%s', (_, votes, outcome) => {
    const fleet = fleetOf('a', 'b', 'c', 'd', 'e');
    const id = fleet.propose();
    const all = votes.split(' ');
    vote(fleet, id, all.slice(0, -1).join(' '));
    expect(fleet.proposal(id).status).toBe('open');
    vote(fleet, id, all.at(-1) ?? '');
    expect(fleet.proposal(id)).toMatchObject({ status: outcome, decidedAt: fleet.at });
  });

  it.each([
    ['a+', 'expired'],
    ['a+ b+', 'approved'],
    ['a+ b-', 'rejected'],
    ['ao bo', 'rejected'],
    ['a- bo', 'rejected'],
  ])('at the deadline, with the ballots %s, as %s', (votes, outcome) => {
    const fleet = fleetOf('a', 'b', 'c', 'd');
    const id = fleet.propose();
    vote(fleet, id, votes);
    expect(fleet.proposal(id).status).toBe('open');
    deadline(fleet, id);
    expect(fleet.proposal(id)).toMatchObject({ status: outcome, decidedAt: fleet.at });
    expect(fleet.state.counts.proposals).toMatchObject({ open: 0, [outcome]: 1 });
  });

  it('as expired at the deadline if there is no ballot', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose({ quorum: 0.000_000_1 });
    deadline(fleet, id);
    expect(fleet.proposal(id).status).toBe('expired');
  });

  it('only once: a later deadline changes nothing', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose();
    vote(fleet, id, 'a+');
    expect(
      fleet.typesOf(() =>
        decideTimer(fleet, { kind: 'feature', source: 'proposal.deadline', at: fleet.at, id }),
      ),
    ).toEqual([]);
  });

  it('early only with a quorum, however clear the result', () => {
    const fleet = fleetOf('a', 'b', 'c', 'd');
    const id = fleet.propose({ quorum: 1 });
    vote(fleet, id, 'a+ b+ c+');
    expect(fleet.proposal(id).status).toBe('open');
  });
});

describe('a voter that departs', () => {
  it('is no longer awaited, but stays in the denominator', () => {
    const fleet = fleetOf('a', 'b', 'c', 'd');
    const id = fleet.propose();
    vote(fleet, id, 'a+');
    decideDeath(fleet, fleet.member('b'), 'fell silent');
    decideDeath(fleet, fleet.member('c'), 'fell silent');
    expect(fleet.proposal(id).status).toBe('open');
    fleet.wait(1);
    decideLeave(fleet, fleet.member('d'));
    // One of four: with the three that are left out it would have been approved.
    expect(fleet.proposal(id).status).toBe('expired');
    const types = fleet.entries.at(-1)?.events.map((event) => event.type);
    expect(types).toEqual(['member.left', 'proposal.decided']);
  });

  it('keeps its ballot counted', () => {
    const fleet = fleetOf('a', 'b', 'c');
    const id = fleet.propose();
    vote(fleet, id, 'a+');
    decideDeath(fleet, fleet.member('a'), 'fell silent');
    vote(fleet, id, 'b+');
    expect(fleet.proposal(id).status).toBe('approved');
  });

  it('and returns may still vote', () => {
    const fleet = fleetOf('a', 'b', 'c', 'd');
    const id = fleet.propose();
    decideDeath(fleet, fleet.member('b'), 'fell silent');
    fleet.join('b', {}, 'b-2');
    vote(fleet, id, 'b+');
    expect(fleet.proposal(id).ballots.get('b')?.decision).toBe('approve');
  });

  it('and is replaced at once is still awaited', () => {
    const fleet = fleetOf('a', 'b');
    const id = fleet.propose();
    vote(fleet, id, 'a+');
    accept(
      decideJoin(
        fleet,
        { id: agent('b'), incarnation: life('b-2'), profile: profileOf() },
        goneHolder(fleet, 'b'),
      ),
    );
    expect(fleet.proposal(id).status).toBe('open');
  });

  it('is still awaited if it is only draining', () => {
    const fleet = fleetOf('a', 'b');
    const id = fleet.propose();
    decideDrain(fleet, agent('b'));
    vote(fleet, id, 'a+');
    expect(fleet.proposal(id).status).toBe('open');
  });

  it('does not affect proposals in which it has no vote', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose();
    fleet.join('later');
    expect(fleet.typesOf(() => decideDeath(fleet, fleet.member('later'), 'fell silent'))).toEqual([
      'member.died',
    ]);
    expect(fleet.proposal(id).status).toBe('open');
  });
});

describe('an outside voter', () => {
  it('is awaited until the deadline, since its liveness is unknown', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose({ voters: ['bob'] });
    vote(fleet, id, 'a+');
    expect(fleet.proposal(id).status).toBe('open');
    vote(fleet, id, 'bob-');
    expect(fleet.proposal(id).status).toBe('rejected');
  });

  it('counts like a member', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose({ voters: ['bob', 'eve'], quorum: 1 });
    vote(fleet, id, 'a+ bob+ eve-');
    expect(fleet.proposal(id).status).toBe('approved');
  });
});

it('a voter without weight is not waited for when the others are gone', () => {
  const fleet = new Harness();
  for (const id of ['one', 'two']) fleet.join(id, { priority: 1 });
  fleet.join('light', { priority: 0 });
  const id = fleet.propose({ weighting: 'priority', quorum: 1 });
  vote(fleet, id, 'one+');
  decideDeath(fleet, fleet.member('two'), 'fell silent');
  expect(fleet.proposal(id).status).toBe('expired');
});

it('a voter without weight decides nothing', () => {
  const fleet = new Harness();
  fleet.join('heavy', { priority: 1 });
  fleet.join('light', { priority: 0 });
  const id = fleet.propose({ weighting: 'priority' });
  vote(fleet, id, 'light-');
  expect(fleet.proposal(id).status).toBe('open');
  vote(fleet, id, 'heavy+');
  expect(fleet.proposal(id).status).toBe('approved');
});

it('the idempotency key of a proposal lives until its window after the decision', () => {
  const fleet = new Harness({ idempotencyWindowMs: 100 });
  fleet.join('a');
  const key = { key: 'budget', digest: 'body', isIdempotency: true } as const;
  const proposeAfter = (ms: number) => {
    fleet.wait(ms);
    fleet.submit();
    return accept(decidePropose(fleet, proposalOf(), key));
  };
  const id = proposeAfter(0);
  expect(proposeAfter(1_000)).toBe(id);
  fleet.wait(50);
  accept(decideBallot(fleet, { proposal: id, voter: 'a', by: 'agent', decision: 'approve', reason: null }));
  expect(proposeAfter(99)).toBe(id);
  expect(proposeAfter(1)).not.toBe(id);
});
