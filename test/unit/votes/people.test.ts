/** Proposals that name people as approvers, and who may cast their ballots. */
import * as fc from 'fast-check';
import { describe, expect, it, test } from 'vitest';
import { decideDeath } from '../../../src/domain/members/decide-members.ts';
import { decideBallot, decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import type { Decision } from '../../../src/domain/base/events.ts';
import type { ProposalId } from '../../../src/domain/base/ids.ts';
import { countPeople, settledByPeople } from '../../../src/domain/votes/people.ts';
import { accept, agent, Harness, proposalOf, refusalOf } from '../support/harness.ts';

type By = 'agent' | 'person' | 'client';

const DAY_MS = 86_400_000;
const people = (approvals: number, ...names: string[]) => ({ people: { names, approvals }, hasFleet: false });
const withFleet = (approvals: number, ...names: string[]) => ({
  ...people(approvals, ...names),
  hasFleet: true,
});

function fleetOf(...names: string[]): Harness {
  const fleet = new Harness();
  for (const name of names) fleet.join(name);
  return fleet;
}

/** `alice` is an agent or a person, depending on the route. */
const cast = (fleet: Harness, proposal: ProposalId, by: By, voter: string, decision: Decision = 'approve') =>
  decideBallot(fleet, { proposal, voter, by, decision, reason: null });

/** `alice+ bob-`: people. */
function say(fleet: Harness, id: ProposalId, votes: string): void {
  for (const each of votes.split(' ').filter((vote) => vote !== '')) {
    const decision = ({ '+': 'approve', '-': 'reject', o: 'abstain' } as const)[each.slice(-1)];
    accept(cast(fleet, id, 'person', each.slice(0, -1), decision));
  }
}

const agentsApprove = (fleet: Harness, id: ProposalId): void => {
  for (const voter of fleet.state.members.keys()) accept(cast(fleet, id, 'agent', voter));
};

describe('people who must approve', () => {
  it.each([
    ['all must approve by default', 2, 'alice+', 'open'],
    ['all of them approve', 2, 'alice+ bob+', 'approved'],
    ['any one of them approves', 1, 'bob+', 'approved'],
    ['one reject ends it at once', 1, 'alice-', 'rejected'],
    ['a reject after an approval that was not enough', 2, 'alice+ bob-', 'rejected'],
    ['an abstention leaves it to the other', 1, 'aliceo', 'open'],
    ['too few can still approve', 2, 'aliceo', 'rejected'],
    ['everybody has answered, and nobody approved', 1, 'aliceo bobo', 'rejected'],
  ])('decide alone: %s', (_, approvals, votes, status) => {
    const fleet = fleetOf('a', 'b', 'c', 'd');
    const id = fleet.propose(people(approvals, 'alice', 'bob'));
    say(fleet, id, votes);
    expect(fleet.proposal(id).status).toBe(status);
  });

  it('have a day before the vote expires, under any leader', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose(people(2, 'alice', 'bob'));
    say(fleet, id, 'alice+');
    const { deadlineAt } = fleet.proposal(id).spec;
    expect(deadlineAt).toBe(fleet.at + DAY_MS);
    fleet.lead('another');
    fleet.wait(DAY_MS);
    decideTimer(fleet, { kind: 'feature', source: 'proposal.deadline', at: fleet.at, id });
    expect(fleet.proposal(id).status).toBe('expired');
  });

  it('cannot vote after the deadline, even before its timer fires', () => {
    const fleet = fleetOf('a');
    const task = fleet.submit({ approval: proposalOf(people(1, 'alice')) });
    const id = fleet.task(task).spec.proposal as ProposalId;
    fleet.wait(DAY_MS);
    expect(refusalOf(cast(fleet, id, 'person', 'alice'))).toBe('PROPOSAL_CLOSED');
    expect(fleet.task(task).status).toBe('awaiting_approval');
  });

  it('need no agents, and do not count as fleet votes', () => {
    const fleet = new Harness();
    for (const id of ['a', 'b', 'c']) fleet.join(id);
    const id = fleet.propose(people(1, 'alice'));
    expect(fleet.proposal(id).spec.electorate).toEqual([]);
    expect(refusalOf(cast(fleet, id, 'agent', 'a'))).toBe('NOT_A_VOTER');
    const empty = new Harness();
    say(empty, empty.propose(people(1, 'alice')), 'alice+');
    expect(empty.state.counts.decisions.approved).toBe(1);
  });

  it('can reject a task that four agents would approve, and the task names who did', () => {
    const fleet = fleetOf('a', 'b', 'c', 'd');
    const task = fleet.submit({ approval: proposalOf(people(1, 'alice')) });
    const id = fleet.task(task).spec.proposal as ProposalId;
    for (const voter of ['a', 'b', 'c', 'd'])
      expect(refusalOf(cast(fleet, id, 'agent', voter))).toBe('NOT_A_VOTER');
    const ballot = { proposal: id, voter: 'alice', by: 'person', decision: 'reject' } as const;
    accept(decideBallot(fleet, { ...ballot, reason: 'still in use' }));
    expect(fleet.task(task)).toMatchObject({
      status: 'failed',
      error: { code: 'NOT_APPROVED', message: expect.stringMatching(/rejected by alice: still in use$/) },
    });
  });
});

describe('people and the fleet', () => {
  it.each([
    ['the fleet first', true],
    ['people first', false],
  ])('must both approve: %s', (_, isFleetFirst) => {
    const fleet = fleetOf('a', 'b');
    const id = fleet.propose(withFleet(1, 'alice'));
    if (isFleetFirst) agentsApprove(fleet, id);
    else say(fleet, id, 'alice+');
    expect(fleet.proposal(id).status).toBe('open');
    if (isFleetFirst) say(fleet, id, 'alice+');
    else agentsApprove(fleet, id);
    expect(fleet.proposal(id).status).toBe('approved');
  });

  it('can each veto: a rejection by either ends the vote', () => {
    const fleet = fleetOf('a', 'b');
    const one = fleet.propose(withFleet(1, 'alice', 'bob'));
    agentsApprove(fleet, one);
    say(fleet, one, 'alice-');
    expect(fleet.proposal(one).status).toBe('rejected');
    const other = fleet.propose(withFleet(1, 'alice', 'bob'));
    say(fleet, other, 'alice+');
    accept(cast(fleet, other, 'agent', 'a', 'reject'));
    expect(fleet.proposal(other).status).toBe('rejected');
  });

  it("count a person's rejection after enough approvals, while the fleet is still voting", () => {
    const fleet = fleetOf('a', 'b');
    const id = fleet.propose(withFleet(1, 'alice', 'bob'));
    say(fleet, id, 'alice+ bob-');
    expect(fleet.proposal(id).status).toBe('rejected');
  });

  it('expire when either is silent', () => {
    for (const speak of [agentsApprove, (fleet: Harness, id: ProposalId) => say(fleet, id, 'alice+')]) {
      const fleet = fleetOf('a', 'b', 'c');
      const id = fleet.propose({ ...withFleet(1, 'alice'), timeoutMs: 10 });
      speak(fleet, id);
      fleet.wait(10);
      decideTimer(fleet, { kind: 'feature', source: 'proposal.deadline', at: fleet.at, id });
      expect(fleet.proposal(id).status).toBe('expired');
    }
  });

  it('need agents with a nonzero weight', () => {
    const key = { key: 'k', digest: 'd' };
    expect(refusalOf(decidePropose(new Harness(), proposalOf(withFleet(1, 'alice')), key))).toBe('CONFLICT');
  });
});

describe('nobody can vote for a person', () => {
  it('an agent with the same name is a separate voter, even in the same proposal', () => {
    const fleet = fleetOf('alice', 'b');
    const id = fleet.propose(withFleet(1, 'alice'));
    accept(cast(fleet, id, 'agent', 'alice', 'approve'));
    accept(cast(fleet, id, 'agent', 'b', 'approve'));
    expect(fleet.proposal(id)).toMatchObject({ status: 'open', peopleBallots: new Map() });
    accept(cast(fleet, id, 'person', 'alice', 'reject'));
    expect(fleet.proposal(id).status).toBe('rejected');
    expect(fleet.proposal(id).ballots.get('alice')?.decision).toBe('approve');
  });

  it.each<[By, string]>([
    ['client', 'FORBIDDEN'],
    ['agent', 'NOT_A_VOTER'],
  ])('a ballot sent as a %s is refused: %s', (by, code) => {
    const fleet = fleetOf('alice', 'b');
    const id = fleet.propose(people(1, 'alice'));
    expect(fleet.typesOf(() => expect(refusalOf(cast(fleet, id, by, 'alice'))).toBe(code))).toEqual([]);
  });

  it("an agent that joins under an outside voter's name does not get that vote", () => {
    const fleet = fleetOf('a');
    const id = fleet.propose({ voters: ['bob'], quorum: 1 });
    fleet.join('bob');
    expect(refusalOf(cast(fleet, id, 'agent', 'bob'))).toBe('NOT_A_VOTER');
    accept(cast(fleet, id, 'client', 'bob', 'reject'));
    decideDeath(fleet, fleet.member('bob'), 'fell silent');
    expect(fleet.proposal(id).ballots.size).toBe(1);
  });

  it('a person may vote as the outside voter with the same name', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose({ voters: ['bob'], quorum: 1 });
    accept(cast(fleet, id, 'person', 'bob'));
    expect([...fleet.proposal(id).ballots.keys()]).toEqual(['bob']);
    expect(refusalOf(cast(fleet, id, 'person', 'a'))).toBe('NOT_A_VOTER');
    expect(refusalOf(cast(fleet, id, 'person', 'eve'))).toBe('NOT_A_VOTER');
  });

  it('a repeated ballot gets the same reply under any leader, and a different one is refused', () => {
    const fleet = fleetOf('a');
    const id = fleet.propose(people(2, 'alice', 'bob'));
    say(fleet, id, 'alice+');
    fleet.lead('another');
    expect(fleet.typesOf(() => accept(cast(fleet, id, 'person', 'alice')))).toEqual([]);
    expect(refusalOf(cast(fleet, id, 'person', 'alice', 'reject'))).toBe('ALREADY_VOTED');
    say(fleet, id, 'bob+');
    expect(refusalOf(cast(fleet, id, 'person', 'alice'))).toBe('accepted');
    expect(fleet.state.members.has(agent('alice'))).toBe(false);
  });
});

test("the people's vote is settled exactly when no further ballot can change it, or one has rejected", async () => {
  const names = ['p0', 'p1', 'p2', 'p3'];
  const decisions = ['approve', 'reject', 'abstain'] as const;
  type Said = Map<string, { decision: Decision }>;
  const isApproved = (said: Said, approvals: number): boolean => {
    const all = [...said.values()].map(({ decision }) => decision);
    return !all.includes('reject') && all.filter((each) => each === 'approve').length >= approvals;
  };
  /** Whether some of those who are silent can still bring it to approval. */
  const mayBeApproved = (said: Said, approvals: number): boolean =>
    isApproved(
      new Map([...names.map((name) => [name, { decision: 'approve' }] as const), ...said]),
      approvals,
    );
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...decisions, null), { minLength: 4, maxLength: 4 }),
      fc.integer({ min: 1, max: 4 }),
      (votes, approvals) => {
        const said: Said = new Map(
          votes.flatMap((decision, i) => (decision === null ? [] : [[`p${i}`, { decision }]])),
        );
        const asked = { names, approvals };
        const expected = isApproved(said, approvals)
          ? 'approved'
          : mayBeApproved(said, approvals)
            ? null
            : 'rejected';
        expect(settledByPeople(asked, said, {})).toBe(expected);
        const { awaited } = countPeople(asked, said, {});
        if (expected === null) expect(awaited).toEqual(names.filter((name) => !said.has(name)));
        if (expected === 'approved') expect(awaited).toEqual([]);
      },
    ),
  );
});
