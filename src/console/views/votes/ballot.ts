/** Predicts the effect of a ballot, using the fleet's own quorum rules. */
import {
  approvalCounts,
  countPeople,
  finalOutcome,
  needingSecond,
  outcomeNow,
  type PeopleTally,
  type Votes,
} from '../../../domain/votes/people.ts';
import type { Overview, Proposal } from '../../api/shapes.ts';
import { foldAscii } from '../../../lib/parse/name.ts';

export type Decision = Proposal['ballots'][number]['decision'];

/** An external voter or named person (`isAsked`) who has not voted yet. */
export interface Voter {
  readonly name: string;
  readonly isAsked: boolean;
}

type Members = Overview['members'];

/** `named`: a name that the proposal is known to have among its people, members or outside voters. */
export function votersOf(
  proposal: Proposal,
  overview: Overview | null,
  named: string | null = null,
): readonly Voter[] {
  const { people, electorate, ballots } = proposal;
  const asked = people?.awaited ?? [];
  const listed = overview?.votes.find(({ id }) => id === proposal.proposal_id)?.outsiders;
  const members = new Set(overview?.members.map(({ id }) => id));
  const voted = new Set(ballots.map(({ voter }) => voter));
  // The overview lists external voters only for the newest votes. Otherwise, if all members are known, take the non-members.
  const outsiders =
    listed ?? (members.size === 0 ? [] : electorate.map(({ id }) => id).filter((id) => !members.has(id)));
  const isMember = people?.teams !== undefined;
  const isListed = (name: string): boolean =>
    people?.names.some((each) => foldAscii(each) === foldAscii(name)) === true;
  const own =
    named === null || isListed(named) || (isMember && proposal.awaits_caller !== true) ? [] : [named];
  const names = new Set([...asked, ...[...outsiders, ...own].filter((id) => !voted.has(id))]);
  return [...names].map((name) => ({ name, isAsked: isMember || people?.names.includes(name) === true }));
}

/** `ends the vote: approved`, `reaches quorum; vote stays open`, `vote stays open` */
export function consequenceOf(proposal: Proposal, ballot: Given, members: Members): string {
  const votes = votesWith(proposal, ballot);
  const outcome = finalOutcome(votes, () => isAwaited(votes, members));
  if (outcome !== null) return `ends the vote: ${outcome}`;
  const { tally, electorate } = proposal;
  const weight = electorate.find(({ id }) => id === ballot.voter.name)?.weight ?? 0;
  const makesQuorum = !ballot.voter.isAsked && !tally.has_quorum && missingWeight(proposal) <= weight;
  return makesQuorum ? 'reaches quorum; vote stays open' : 'vote stays open';
}

/** What the vote still needs, and its outcome if no more ballots are cast. */
export function forecastOf(proposal: Proposal): readonly [string, string] {
  const { tally, people, electorate, task, panel } = proposal;
  const outcome = outcomeNow(votesWith(proposal));
  const then = {
    approved: task === null ? 'it is approved' : 'it is approved and its task runs',
    rejected: task === null ? 'it is rejected' : 'it is rejected and its task fails',
    expired: task === null ? 'the proposal expires' : 'the proposal expires and its task fails',
  }[outcome];
  const missing = people === null ? 0 : people.approvals - people.approve;
  const needs = [
    ...(missing > 0 ? [`${missing === 1 ? 'One more person' : `${missing} more people`} must approve.`] : []),
    ...(missing > 0 ? loneRequestersOf(proposal) : []).map((name) =>
      name === proposal.sender
        ? `The approval of ${name} alone does not count, since the task has asked after their message.`
        : `It must be somebody other than ${name}, who has submitted it.`,
    ),
    ...(panel === undefined ? [] : [panelText(panel)]),
    ...(proposal.awaits_electorate === true ? ['The vote waits for agents that can vote.'] : []),
  ];
  if (needs.length === 0)
    needs.push(electorate.length === 0 || tally.has_quorum ? 'The quorum is reached.' : quorumText(proposal));
  return [needs.join(' '), `If no more ballots are cast, ${then}.`];
}

/** The submitter and the sender, if they may vote and their approval alone would not count. */
export function loneRequestersOf(proposal: Proposal): string[] {
  const { spec } = votesWith(proposal);
  const { people } = spec;
  if (people === null) return [];
  const isAsked = (sender: string): boolean =>
    people.teams !== undefined || !people.names.every(approvalCounts(people, { sender }, []));
  return needingSecond(people, spec).filter(isAsked);
}

/** The people whose approval is stored and does not count, because it is of their own request. */
export function uncountedApproversOf(proposal: Proposal): string[] {
  const { spec } = votesWith(proposal);
  const approvers = (proposal.people?.ballots ?? []).flatMap(({ voter, decision }) =>
    decision === 'approve' ? voter : [],
  );
  if (spec.people === null) return [];
  const counts = approvalCounts(spec.people, spec, approvers);
  return approvers.filter((name) => !counts(name));
}

/** The people whom an open vote awaits, or for whom an expired one has waited in vain. The API names them only while it is open. */
export function missingPeopleOf(proposal: Proposal): Pick<PeopleTally, 'awaited' | 'awaitedMembers'> {
  const { people, status } = proposal;
  if (people === null || status !== 'expired')
    return { awaited: people?.awaited ?? [], awaitedMembers: people?.awaited_members ?? 0 };
  const { spec, peopleBallots } = votesWith(proposal);
  return countPeople(people, peopleBallots, spec);
}

function panelText({ seats, needs, choices }: NonNullable<Proposal['panel']>): string {
  if (choices !== undefined) return `One choice must get ${needs} of the seats.`;
  const missing = needs - seats.filter(({ decision }) => decision === 'approve').length;
  if (missing <= 0) return 'The panel has approved.';
  return `${missing === 1 ? 'One more seat' : `${missing} more seats`} must approve.`;
}

function quorumText(proposal: Proposal): string {
  const missing = missingWeight(proposal);
  if (proposal.weighting !== 'equal')
    return `The quorum needs more ballots, with a total weight of ${missing}.`;
  const ballots = Math.ceil(missing);
  return ballots === 1 ? 'The quorum needs one more ballot.' : `The quorum needs ${ballots} more ballots.`;
}

/** The weight still needed for the quorum. */
function missingWeight({ tally }: Proposal): number {
  const voted = tally.approve.weight + tally.reject.weight + tally.abstain.weight;
  return thousandths(tally.quorum_weight - voted) / 1_000;
}

/** The quorum rules count in thousandths, to avoid floating-point error. */
function thousandths(weight: number): number {
  return Math.round(weight * 1_000);
}

interface Given {
  readonly voter: Voter;
  readonly decision: Decision;
}

/** The proposal in the form that the quorum rules take, optionally with one more ballot. */
function votesWith(
  { electorate, quorum, people, ballots, panel, submitter, sender, awaits_electorate: isLate }: Proposal,
  more?: Given,
): Votes {
  const [isPerson, isFleet] = [more?.voter.isAsked === true, more?.voter.isAsked === false];
  return {
    spec: {
      electorate: electorate.map(({ id, weight }) => ({ id, weight: thousandths(weight) })),
      ...(isLate === true && { awaitsElectorate: true }),
      quorum,
      people,
      ...(submitter && { submitter: { name: submitter.name, isVerified: submitter.is_verified } }),
      ...(sender !== undefined && { sender }),
      ...(panel !== undefined && { panel: { ...panel, seats: panel.seats.map(({ seat }) => seat) } }),
    },
    ballots: byVoter(ballots, isFleet ? more : undefined),
    peopleBallots: byVoter(people?.ballots ?? [], isPerson ? more : undefined),
  };
}

function byVoter(ballots: Proposal['ballots'], more: Given | undefined): Votes['ballots'] {
  const all = new Map<string, { readonly decision: Decision }>(
    ballots.map((ballot) => [ballot.seat ?? ballot.voter, ballot]),
  );
  return more === undefined ? all : all.set(more.voter.name, more);
}

/** Whether any voter may still vote. Only members known to be dead or to have left are ruled out. */
function isAwaited({ spec, ballots }: Votes, members: Members): boolean {
  const gone = new Set(
    members.filter(({ state }) => state === 'dead' || state === 'left').map(({ id }) => id),
  );
  return spec.electorate.some(({ id, weight }) => weight > 0 && !ballots.has(id) && !gone.has(id));
}
