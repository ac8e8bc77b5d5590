/**
 * Approval by named people and teams. People are distinct from agents of the same name and cannot be outvoted: enough of them must approve,
 * and one rejection ends the vote. If the fleet or a panel votes too, both must approve. `quorum.ts` tallies the fleet's ballots.
 */
import { foldAscii, spellingIn, type NamedCaller } from '../../lib/parse/name.ts';
import type { Decision, People, ProposalSpec, VoteOutcome } from '../base/events.ts';
import type { Proposal } from '../base/proposal.ts';
import { outcomeOf, settledOutcome, tally } from './quorum.ts';
import { settledByPanel } from './panel.ts';

/** The default timeout when people vote: one day. */
export const PEOPLE_TIMEOUT_MS = 86_400_000;

type Ballots = ReadonlyMap<string, { readonly decision: Decision; readonly choice?: string }>;

/** The inputs of a decision. */
export interface Votes {
  readonly spec: Pick<
    ProposalSpec,
    'electorate' | 'awaitsElectorate' | 'quorum' | 'people' | 'panel' | keyof Requesters
  >;
  /** Ballots of the electorate. */
  readonly ballots: Ballots;
  readonly peopleBallots: Ballots;
}

/** Whether the agents vote as an electorate, now or once they have joined. */
export function hasFleet({ electorate, awaitsElectorate }: Votes['spec']): boolean {
  return electorate.length > 0 || awaitsElectorate === true;
}

/** Whether the proposal asks this caller as a person, a member of a team or an outside voter. An agent or a seat of that name does not count. */
export function namesVoter(spec: ProposalSpec, caller: NamedCaller): boolean {
  return (nameIn(spec, caller) ?? teamIn(spec.people, caller)) !== undefined;
}

/** The team for which the caller votes. A named person votes only under that name, so that one ballot never counts twice. */
function teamIn(people: People | null, caller: NamedCaller): string | undefined {
  if (people?.teams === undefined || spellingIn(people.names, caller) !== undefined) return undefined;
  return people.teams.find((team) => caller.teams?.some((own) => own.normalize() === team) === true);
}

/** The caller's name as the proposal spells it. */
function nameIn({ people, outsiders }: ProposalSpec, caller: NamedCaller): string | undefined {
  return spellingIn(people?.names ?? [], caller) ?? spellingIn(outsiders, caller);
}

/** How the caller votes on the proposal with this view. The name of a person comes before that of an outside voter. */
export function ballotFieldsOf(
  {
    people,
    electorate,
  }: { readonly people: People | null; readonly electorate: readonly { readonly id: string }[] },
  caller: NamedCaller,
): { readonly person: string; readonly team?: string } {
  const team = teamIn(people, caller);
  if (team !== undefined) return { person: caller.name, team };
  const voters = electorate.map(({ id }) => id);
  return { person: spellingIn(people?.names ?? [], caller) ?? spellingIn(voters, caller) ?? caller.name };
}

/** The people and outside voters from whom an open proposal still needs a ballot. */
export function awaitedNames({ spec, ballots, peopleBallots }: Proposal): string[] {
  const people = spec.people === null ? [] : countPeople(spec.people, peopleBallots, spec).awaited;
  return [...new Set([...people, ...spec.outsiders.filter((name) => !ballots.has(name))])];
}

/** Whether an open proposal still needs the caller's ballot or, without a caller, that of anybody but an agent. */
export function awaitsCaller(proposal: Proposal, caller: NamedCaller | undefined): boolean {
  const { spec, peopleBallots } = proposal;
  const { people } = spec;
  const names = awaitedNames(proposal);
  const awaitsMembers = people !== null && countPeople(people, peopleBallots, spec).awaitedMembers > 0;
  if (caller === undefined) return names.length > 0 || awaitsMembers;
  if (!awaitsMembers || teamIn(people, caller) === undefined)
    return names.includes(nameIn(spec, caller) ?? '');
  return (
    !peopleBallots.has(caller.name) && approvalCounts(people, spec, approversIn(peopleBallots))(caller.name)
  );
}

/** Those at whose request a vote has opened. */
export type Requesters = Pick<ProposalSpec, 'submitter' | 'sender'>;

/** A proxy may have folded the case of a requester's name. */
function isSamePerson(one: string, other: string): boolean {
  return foldAscii(one) === foldAscii(other);
}

/** The verified requesters who cannot be the only approver: one approval would decide the vote, and it asks somebody else too. */
export function needingSecond(
  { names, teams, approvals }: People,
  { submitter, sender }: Requesters,
): string[] {
  if (approvals > 1) return [];
  return [submitter?.isVerified === true ? submitter.name : undefined, sender]
    .filter((name) => name !== undefined)
    .filter((name) => teams !== undefined || !names.every((each) => isSamePerson(each, name)));
}

/** Returns a test of whether a person's approval counts. That of a requester does once the other requester is among `approvers`. */
export function approvalCounts(
  people: People,
  requesters: Requesters,
  approvers: readonly string[],
): (name: string) => boolean {
  const own = needingSecond(people, requesters);
  const isOwn = (name: string): boolean => own.some((each) => isSamePerson(each, name));
  return (name) => !isOwn(name) || approvers.some((each) => isOwn(each) && !isSamePerson(each, name));
}

function approversIn(ballots: Ballots): string[] {
  return [...ballots].flatMap(([voter, { decision }]) => (decision === 'approve' ? voter : []));
}

export interface PeopleTally {
  /** The approvals that count towards `approvals`. */
  readonly approve: number;
  readonly reject: number;
  /** Named people who have not voted, in the proposal's order. Empty once enough have approved. */
  readonly awaited: readonly string[];
  /** How many more members of the teams must approve. */
  readonly awaitedMembers: number;
}

export function countPeople(people: People, ballots: Ballots, requesters: Requesters): PeopleTally {
  const { names, approvals, teams } = people;
  const approvers = approversIn(ballots);
  const counts = approvalCounts(people, requesters, approvers);
  let [named, members, reject] = [0, 0, 0];
  for (const [voter, { decision }] of ballots) {
    if (decision === 'reject') reject += 1;
    if (decision !== 'approve' || !counts(voter)) continue;
    if (teams === undefined || names.includes(voter)) named += 1;
    else members += 1;
  }
  // Further members do not stand in for a named person.
  const neededMembers = teams === undefined ? 0 : approvals - names.length;
  const approve = named + Math.min(members, neededMembers);
  const undecided = approve >= approvals ? [] : names.filter((name) => !ballots.has(name));
  const awaited = undecided.filter(approvalCounts(people, requesters, [...approvers, ...undecided]));
  return { approve, reject, awaited, awaitedMembers: Math.max(0, neededMembers - members) };
}

/** For display: `alice`, and `2 members of oncall or security`. */
export function awaitedPeople(
  { teams = [] }: Pick<People, 'teams'>,
  { awaited, awaitedMembers }: Pick<PeopleTally, 'awaited' | 'awaitedMembers'>,
): string[] {
  return awaitedMembers === 0 ? [...awaited] : [...awaited, membersText(awaitedMembers, teams)];
}

export function membersText(count: number, teams: readonly string[]): string {
  return `${count === 1 ? 'a member' : `${count} members`} of ${teams.join(' or ')}`;
}

/** The people's decision, or null while it is open. */
export function settledByPeople(
  people: People,
  ballots: Ballots,
  requesters: Requesters,
): 'approved' | 'rejected' | null {
  const { approve, reject, awaited, awaitedMembers } = countPeople(people, ballots, requesters);
  const canApprove = reject === 0 && approve + awaited.length + awaitedMembers >= people.approvals;
  if (!canApprove) return 'rejected';
  return approve >= people.approvals ? 'approved' : null;
}

/** The outcome if no further ballot arrives. Both the electorate and the people, where present, must approve. */
export function outcomeNow({ spec, ballots, peopleBallots }: Votes): VoteOutcome {
  const { electorate, quorum, people, panel } = spec;
  const parts: VoteOutcome[] = [];
  if (hasFleet(spec)) parts.push(outcomeOf(tally(electorate, ballots, quorum)));
  if (panel !== undefined) parts.push(settledByPanel(panel, ballots) ?? 'expired');
  if (people !== null) parts.push(settledByPeople(people, peopleBallots, spec) ?? 'expired');
  return (['rejected', 'expired'] as const).find((each) => parts.includes(each)) ?? 'approved';
}

/** The outcome if it can no longer change, or null. `isAwaited`: whether anyone in the electorate may still vote. */
export function finalOutcome(votes: Votes, isAwaited: () => boolean): VoteOutcome | null {
  const { people, panel } = votes.spec;
  const parts = [
    ...(hasFleet(votes.spec) ? [settledByFleet(votes, isAwaited)] : []),
    ...(panel === undefined ? [] : [settledByPanel(panel, votes.ballots)]),
    ...(people === null ? [] : [settledByPeople(people, votes.peopleBallots, votes.spec)]),
  ];
  const isOver = parts.some((each) => each === 'rejected' || each === 'expired');
  const isAgreed = parts.every((each) => each === 'approved');
  return isOver || isAgreed ? outcomeNow(votes) : null;
}

/** The electorate's decision, or null while a remaining voter could change it. */
function settledByFleet({ spec, ballots }: Votes, isAwaited: () => boolean): VoteOutcome | null {
  if (spec.awaitsElectorate === true) return null;
  const counted = tally(spec.electorate, ballots, spec.quorum);
  return settledOutcome(counted) ?? (isAwaited() ? null : outcomeOf(counted));
}
