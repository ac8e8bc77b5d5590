/** What the page says of a vote: what a ballot would decide, who may cast one, how the bars are drawn. */
import { describe, expect, it } from 'vitest';
import type { Proposal } from '../../../src/console/api/shapes.ts';
import { tally, tallyInVotes, votesOf } from '../../../src/domain/votes/quorum.ts';
import {
  consequenceOf,
  forecastOf,
  votersOf,
  type Decision,
} from '../../../src/console/views/votes/ballot.ts';
import { countdown } from '../../../src/console/parts/wording.ts';
import { emptyDraft, requestOf } from '../../../src/console/views/votes/draft.ts';
import { barsOf, hasSpace } from '../../../src/console/views/votes/shares.ts';
import { ballotRowsOf } from '../../../src/console/views/votes/ballot-rows.ts';
import { awaitedText, headingOfVote } from '../../../src/console/views/votes/subject.ts';

const letters: Readonly<Record<string, Decision>> = { a: 'approve', r: 'reject', '-': 'abstain' };

/** `aar..`: two approve, one rejects, two have not voted. The voters are v0, v1 … */
function voteOf(votes: string, more: Partial<Proposal> = {}): Proposal {
  const electorate = Array.from(votes, (_, index) => ({ id: `v${index}`, weight: 1_000 }));
  const ballots = Array.from(votes).flatMap((letter, index) => {
    const decision = letters[letter];
    return decision === undefined ? [] : [{ voter: `v${index}`, decision, reason: null, at: 0 }];
  });
  const quorum = more.quorum ?? 0.6;
  const cast = new Map(ballots.map((ballot) => [ballot.voter, ballot]));
  const counted = tallyInVotes(tally(electorate, cast, quorum));
  return {
    proposal_id: 'p',
    proposal_type: 'cut',
    description: '',
    data: null,
    proposer: 'ada',
    status: 'open',
    approved: false,
    weighting: 'equal',
    opened_at: 0,
    deadline_at: 60_000,
    decided_at: null,
    task: 't',
    electorate: electorate.map(({ id, weight }) => ({ id, weight: votesOf(weight) })),
    ballots,
    people: null,
    ...more,
    quorum,
    tally: {
      approve: counted.approve,
      reject: counted.reject,
      abstain: counted.abstain,
      not_voted: counted.notVoted,
      quorum_weight: counted.quorumWeight,
      has_quorum: counted.hasQuorum,
      approval_rate: counted.approvalRate,
    },
  };
}

describe('a ballot', () => {
  const say = (proposal: Proposal, decision: Decision, name = 'v6'): string =>
    consequenceOf(proposal, { voter: { name, isAsked: name === 'grace' }, decision }, []);

  it('shows the decision that it would cause', () => {
    const proposal = voteOf('aaar...');
    expect(say(proposal, 'approve')).toBe('ends the vote: approved');
    expect(say(proposal, 'reject')).toBe('reaches quorum; vote stays open');
    expect(say(voteOf('rrra...'), 'reject')).toBe('ends the vote: rejected');
    expect(say(voteOf('a......'), 'abstain')).toBe('vote stays open');
  });

  it('is the last one when no other voter remains', () => {
    const members = [{ id: 'v2', state: 'dead' as const }].map((member) => ({
      ...member,
      is_leader: false,
      slots: 1,
      running: 0,
      note: '',
      since: null,
      vote: null,
      score: null,
    }));
    const ballot = { voter: { name: 'v1', isAsked: false }, decision: 'abstain' as const };
    expect(consequenceOf(voteOf('a..'), ballot, [])).toBe('reaches quorum; vote stays open');
    expect(consequenceOf(voteOf('a..'), ballot, members)).toBe('ends the vote: approved');
  });

  it('of a named person has the weight that the rules give', () => {
    const people = {
      names: ['grace', 'joan'],
      approvals: 1,
      approve: 0,
      awaited: ['grace', 'joan'],
      ballots: [],
    };
    const proposal = voteOf('', { people });
    expect(say(proposal, 'approve', 'grace')).toBe('ends the vote: approved');
    expect(say(proposal, 'reject', 'grace')).toBe('ends the vote: rejected');
    expect(say(proposal, 'abstain', 'grace')).toBe('vote stays open');
    expect(votersOf(proposal, null)).toEqual([
      { name: 'grace', isAsked: true },
      { name: 'joan', isAsked: true },
    ]);
  });
});

describe("a vote's forecast", () => {
  it('says what is missing, and the outcome if nothing changes', () => {
    expect(forecastOf(voteOf('aaar...'))).toEqual([
      'The quorum needs one more ballot.',
      'If no more ballots are cast, the proposal expires and its task fails.',
    ]);
    expect(forecastOf(voteOf('aaar.', { task: null }))).toEqual([
      'The quorum is reached.',
      'If no more ballots are cast, it is approved.',
    ]);
  });
});

describe('the bar of a vote', () => {
  it('has a segment for each answer given', () => {
    const [bar] = barsOf(voteOf('aar..'));
    expect(bar?.segments.map(({ text }) => text)).toEqual(['2 approve', '1 reject', '2 not voted']);
    expect(bar).toMatchObject({ needed: 0.6, needs: 'quorum 60 %' });
    expect(bar !== undefined && hasSpace(bar)).toBe(true);
  });

  it('moves its labels below when a segment is too narrow', () => {
    const [bar] = barsOf(voteOf('aaaaaaaaar..'));
    expect(bar !== undefined && hasSpace(bar)).toBe(false);
  });
});

describe('the vote of a team', () => {
  const team = { names: [], teams: ['oncall'], approvals: 1, approve: 0, awaited: [], ballots: [] };
  const textsOf = (proposal: Proposal) =>
    barsOf(proposal).flatMap(({ segments }) => segments.map(({ text }) => text));

  it("leaves the submitter's own approval out of its bar, and says that it does not count", () => {
    const ballots = [{ voter: 'ada', team: 'oncall', decision: 'approve', reason: null, at: 0 }];
    const vote = voteOf('', {
      submitter: { name: 'ada', is_verified: true },
      people: { ...team, ballots, awaited_members: 1 },
    });
    expect(textsOf(vote)).toEqual(['1 not voted']);
    expect(ballotRowsOf(vote, []).map(({ name, state }) => [name, state])).toEqual([
      ['ada', 'not counted'],
      ['a member of oncall', 'not voted'],
    ]);
  });

  it('keeps its bar when it has expired, and says whom it awaited', () => {
    const vote = voteOf('', { status: 'expired', people: { ...team, approvals: 2, awaited_members: 0 } });
    expect(textsOf(vote)).toEqual(['2 not voted']);
    expect(awaitedText(vote, null)).toBe('2 members of oncall');
  });
});

describe('the form of a proposal', () => {
  it('asks the agents beside people only if the user says so', () => {
    expect(Object.keys(requestOf({ ...emptyDraft, people: 'grace' }).body)).not.toContain('agents');
    const { body, problems } = requestOf({
      ...emptyDraft,
      asksAgents: true,
      type: 'cut',
      people: 'grace, joan',
      data: '{"n":1}',
    });
    expect(problems).toEqual({});
    expect(body).toMatchObject({
      proposal_type: 'cut',
      data: { n: 1 },
      quorum: 0.5,
      people: ['grace', 'joan'],
      agents: true,
    });
  });

  it('shows an error beside the field', () => {
    const { problems } = requestOf({ ...emptyDraft, data: 'x', quorum: '0', timeout: 'soon' });
    expect(Object.keys(problems)).toEqual(['data', 'timeout_seconds', 'quorum']);
  });
});

describe("a vote's heading", () => {
  const approval = (data, more) => ({
    task: 't',
    proposal_type: 'task_approval',
    description: 'may a task of type wipe run?',
    data: { type: 'wipe', target: null, payload: null, ...data },
    ...more,
  });
  const cut = (text) => approval({}, { data: null, data_preview: { text } });

  it.each([
    [{ data: null }, 'cut'],
    [{ data: { host: 'a "b": c', ports: [22, -1.5], note: null } }, 'cut · host: a "b": c, ports: 22, -1.5'],
    [{ data_preview: { text: '{"host":"web-7","log":"cut\\u00' } }, 'cut · host: web-7, log: cut'],
    [{ data_preview: { text: '["cut\\' } }, 'cut · cut'],
    [{ data: { note: 'x'.repeat(35), amount: 4_300_000 } }, `cut · note: ${'x'.repeat(35)}, …`],
    [approval({}), 'wipe'],
    [approval({ target: 'db-1', payload: { type: 'fast', note: '' } }), 'wipe db-1 · type: fast'],
    [approval({ target: 'db-1', payload: 950 }, { task_name: 'job-7' }), 'wipe job-7 db-1 · 950'],
    [approval({ payloadPreview: { text: '{"disk":"sd', bytes: 70_000, hash: 'f' } }), 'wipe · disk: sd'],
    [cut('{"type":"wipe","target":"db-'), 'wipe db-'],
    [cut('{"type":"wipe","target":null,"payload":{"disk":"sd'), 'wipe · disk: sd'],
    // Only the leader sets `task`.
    [approval({ payload: 1 }, { task: null }), 'may a task of type wipe run?'],
  ])('has a title for %j', (fields, title) => {
    expect(headingOfVote(voteOf('', { task: null, ...fields })).title).toBe(title);
  });

  it('keeps a description that somebody wrote, and has the subject beside it', () => {
    const vote = voteOf('', approval({ payload: { disk: 'sda' } }, { description: 'Tidy up' }));
    expect(headingOfVote(vote)).toEqual({ title: 'Tidy up', subject: 'wipe · disk: sda' });
  });
});

it('a row names whom a vote awaits, and a seat without an agent differs from a silent one', () => {
  const people = {
    names: ['bob', 'alice'],
    approvals: 2,
    approve: 0,
    awaited: ['bob', 'alice'],
    ballots: [],
  };
  const seat = (name, more) => ({ seat: name, decision: null, error: null, ...more });
  const panel = { needs: 2, seats: [seat('dns', { has_agent: true }), seat('edr', { has_agent: false })] };
  expect(awaitedText(voteOf('', { people, awaits_caller: true }), 'alice')).toBe('you, bob');
  expect(awaitedText(voteOf('a.'), 'alice')).toBe('v1');
  expect(awaitedText(voteOf('', { panel }), 'alice')).toBe('dns, edr (no agent)');
  expect(ballotRowsOf(voteOf('', { panel }), []).map(({ state }) => state)).toEqual([
    'not voted',
    'no agent',
  ]);
});

it("a person's approval ends a vote with a panel only if the seats have approved", () => {
  const people = { names: ['alice'], approvals: 1, approve: 0, awaited: ['alice'], ballots: [] };
  const ballots = ['dns', 'edr'].map((seat) => ({ seat, voter: 'ada', decision: 'approve' }));
  const seats = [...ballots, { seat: 'intel', decision: null }];
  const yes = { voter: { name: 'alice', isAsked: true }, decision: 'approve' };
  expect(
    [2, 3].map((needs) => consequenceOf(voteOf('', { people, ballots, panel: { seats, needs } }), yes, [])),
  ).toEqual(['ends the vote: approved', 'vote stays open']);
});

it('a voter whose place is kept differs from one that has not answered', () => {
  const electorate = [
    { id: 'ada', weight: 1 },
    { id: 'bob', weight: 1, is_kept: true },
  ];
  const notes = ballotRowsOf(voteOf('..', { electorate }), []).map(({ note }) => note);
  expect(notes).toEqual(['no response yet', expect.stringContaining('has gone')]);
});

it('the time that is left always has its units', () => {
  const texts = [-1, 40_500, 3_401_000, 86_160_000].map((ms) => countdown(ms));
  expect(texts).toEqual(['0 s', '41 s', '56 min', '23 h 56 min']);
});
