/** Formats a proposal with its status, tally and ballots. */
import { duration } from '../../lib/duration.ts';
import type { ProposalView } from '../../index.ts';
import { ago, factsOf, tableOf, type Cell } from './output.ts';
import { colors, paragraphs, type Printable } from './styled.ts';
import { subjectFacts } from './approval-text.ts';
import { approvalCounts, membersText } from '../../domain/votes/people.ts';

export function proposalText(proposal: ProposalView, now = Date.now()): Printable {
  const { tally, deadlineAt, decidedAt, status } = proposal;
  const hasVoters = [tally.approve, tally.reject, tally.abstain, tally.notVoted].some(
    ({ count }) => count > 0,
  );
  const facts = factsOf([
    ['proposal', proposal.id],
    ['type', proposal.type],
    ['description', proposal.description],
    ...subjectFacts(proposal),
    ['status', statusText(status)],
    ['opened', ago(proposal.openedAt, now)],
    ['decided', decidedAt === null ? `in ${duration(deadlineAt - now)} at the latest` : ago(decidedAt, now)],
    ...(proposal.people === null ? [] : [['people', peopleFact(proposal.people)] as const]),
    ...panelFacts(proposal),
    ...(proposal.awaitsElectorate === true
      ? [['voters', 'none yet: no agent with a vote function has joined'] as const]
      : []),
    ...(hasVoters && proposal.panel === undefined ? tallyFacts(tally) : []),
    ...(proposal.isShortened === true
      ? [['ballots', 'truncated; the HTTP API returns all of them'] as const]
      : []),
  ]);
  return paragraphs([
    facts,
    ...peopleTable(proposal, now),
    ...seatTable(proposal, now),
    ...electorateTable(proposal, now),
  ]);
}

function peopleFact({ approve, approvals }: NonNullable<ProposalView['people']>): string {
  return `${approve} of ${approvals} needed approvals`;
}

/** The electorate's tally, which excludes the named people. */
function tallyFacts(tally: ProposalView['tally']): (readonly [string, string])[] {
  const share = ({ weight, count }: { weight: number; count: number }): string =>
    `${weight} (${count} voters)`;
  return [
    ['approve', share(tally.approve)],
    ['reject', share(tally.reject)],
    ['abstain', share(tally.abstain)],
    ['not voted', share(tally.notVoted)],
    ['quorum', `${tally.quorumWeight} needed, ${tally.hasQuorum ? 'reached' : 'not reached'}`],
    ['approval rate', `${Math.round(tally.approvalRate * 100)} %`],
  ];
}

function panelFacts({ panel, choice }: ProposalView): (readonly [string, string])[] {
  if (panel === undefined) return [];
  const agents = panel.distinct === true ? ', each with a different agent' : '';
  return [
    ['panel', `needs ${panel.needs} of ${panel.seats.length} seats${agents}`],
    ...(panel.choices === undefined ? [] : [['choices', panel.choices.join(', ')] as const]),
    ...(choice === undefined ? [] : [['choice', choice] as const]),
  ];
}

function seatTable({ panel, ballots }: ProposalView, now: number): Printable[] {
  if (panel === undefined) return [];
  const rows = panel.seats.map(({ seat, agent, decision, choice, error, whyEmpty }) => {
    if (whyEmpty !== undefined) return [seat, undefined, 'empty', undefined, whyEmpty];
    if (decision === null && error !== null)
      return [seat, error.agent, 'error', ago(error.at, now), error.message];
    const ballot = ballots.find((each) => each.seat === seat);
    return [seat, agent, choice ?? decision, castText(ballot, now), ballot?.reason];
  });
  return [tableOf(['seat', 'agent', 'ballot', 'cast', 'reason'], rows)];
}

function electorateTable({ electorate, ballots }: ProposalView, now: number): Printable[] {
  if (electorate.length === 0) return [];
  const cast = new Map(ballots.map((ballot) => [ballot.voter, ballot]));
  const rows = electorate.map(({ id, weight, error }) => {
    const ballot = cast.get(id);
    if (ballot === undefined && error !== undefined)
      return [id, weight, 'error', ago(error.at, now), error.message];
    return [
      id,
      weight,
      ballot?.isError === true ? 'error' : ballot?.decision,
      castText(ballot, now),
      ballot?.reason,
    ];
  });
  return [tableOf(['voter', 'weight', 'ballot', 'cast', 'reason'], rows)];
}

function peopleTable(proposal: ProposalView, now: number): Printable[] {
  const { people } = proposal;
  if (people === null) return [];
  const approvers = people.ballots.flatMap(({ voter, decision }) => (decision === 'approve' ? voter : []));
  const counts = approvalCounts(people, proposal, approvers);
  const cast = new Map(people.ballots.map((ballot) => [ballot.voter, ballot]));
  const members = people.ballots.flatMap(({ voter, team }) => (team === undefined ? [] : voter));
  const rows = [...people.names, ...members].map((name) => {
    const ballot = cast.get(name);
    const word = ballot?.decision ?? (people.awaited.includes(name) ? 'awaited' : undefined);
    const isUncounted = word === 'approve' && !counts(name);
    return [
      ballot?.team === undefined ? name : `${name} (${ballot.team})`,
      isUncounted ? 'approve (not counted: their own request)' : word,
      castText(ballot, now),
      ballot?.reason,
    ];
  });
  const { teams = [], awaitedMembers = 0 } = people;
  if (awaitedMembers > 0) rows.push([membersText(awaitedMembers, teams), 'awaited', undefined, undefined]);
  return [tableOf(['person', 'ballot', 'cast', 'reason'], rows)];
}

function castText(ballot: ProposalView['ballots'][number] | undefined, now: number): string | undefined {
  return ballot === undefined ? undefined : ago(ballot.at, now);
}

function statusText(status: string): Cell {
  if (status === 'approved') return colors.green(status);
  return status === 'open' || status === 'withdrawn' ? status : colors.red(status);
}
