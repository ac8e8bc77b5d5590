/** The rows of a vote's ballots: its people, then its seats or its electorate. */
import { errorIn, isErrorBallot } from '../../../migrations/error-ballots.ts';
import type { Overview, Proposal } from '../../api/shapes.ts';
import { count, plural } from '../../parts/wording.ts';
import { missingPeopleOf, uncountedApproversOf, type Decision } from './ballot.ts';
import { awaitedMembersOf } from './subject.ts';

/** The result of an `ask` has no times. */
export type CastBallot = Omit<Proposal['ballots'][number], 'at'> & { readonly at?: number };

export interface BallotRow {
  readonly state: Decision | 'error' | 'not voted' | 'not counted' | 'no agent';
  readonly choice?: string | undefined;
  /** The seat, or else the voter. */
  readonly name: string;
  /** The seat's agent, the member's team, or the voter's weight. */
  readonly beside?: string;
  readonly note: string;
  /** The error of a seat that has voted since. */
  readonly earlier?: string;
  readonly at?: number | undefined;
  /** The user may be this voter. */
  readonly isAwaited?: true;
}

export function rowOfBallot(ballot: CastBallot): BallotRow {
  const { voter, team, seat, decision, choice, reason, at } = ballot;
  if (seat === undefined && isErrorBallot(ballot))
    return { state: 'error', name: voter, note: errorIn(reason), at };
  return {
    state: decision,
    choice,
    name: seat ?? voter,
    ...(seat !== undefined && { beside: voter }),
    ...(team !== undefined && { beside: team }),
    note: reason ?? '',
    at,
  };
}

export function ballotRowsOf(proposal: Proposal, members: Overview['members']): BallotRow[] {
  const { electorate, ballots, people, panel, weighting, status } = proposal;
  const awaited = (name: string, note: string): BallotRow => ({
    state: 'not voted',
    name,
    note: status === 'open' ? note : '',
    isAwaited: true,
  });
  const uncounted = uncountedApproversOf(proposal);
  const marked = (row: BallotRow): BallotRow =>
    uncounted.includes(row.name)
      ? {
          ...row,
          state: 'not counted',
          note: ['approves their own request', row.note].filter(Boolean).join(': '),
        }
      : row;
  const ofPeople = [
    ...(people?.ballots ?? []).map(rowOfBallot).map(marked),
    ...missingPeopleOf(proposal).awaited.map((name) => awaited(name, 'named approver')),
    ...awaitedMembersOf(proposal).map((name): BallotRow => ({ state: 'not voted', name, note: '' })),
  ];
  if (panel !== undefined) return [...ofPeople, ...panel.seats.map((seat) => rowOfSeat(seat, proposal))];
  const voted = new Set(ballots.map(({ voter }) => voter));
  const weights = new Map(electorate.map(({ id, weight }) => [id, weight]));
  const ofFleet = [
    ...ballots.map(rowOfBallot),
    ...electorate
      .filter(({ id }) => !voted.has(id))
      .map(({ id, error, is_kept: isKept }) =>
        error === undefined
          ? awaited(id, isKept === true ? KEPT_NOTE : noteOn(id, members))
          : rowOfError(id, error),
      ),
  ];
  const weighted = (row: BallotRow): BallotRow => ({ ...row, beside: count(weights.get(row.name) ?? 0) });
  return [...ofPeople, ...(weighting === 'equal' ? ofFleet : ofFleet.map(weighted))];
}

type Seat = NonNullable<Proposal['panel']>['seats'][number];

function rowOfSeat(
  { seat: name, error, has_agent: hasAgent, why_empty: whyEmpty }: Seat,
  { ballots, status }: Proposal,
): BallotRow {
  const ballot = ballots.find(({ seat }) => seat === name);
  if (ballot !== undefined) {
    const earlier = error && `after ${plural(error.count, 'error')}; ${error.agent}: ${error.message}`;
    return { ...rowOfBallot(ballot), ...(earlier !== null && { earlier }) };
  }
  if (whyEmpty !== undefined) return { state: 'no agent', name, note: whyEmpty };
  if (hasAgent === false) return { state: 'no agent', name, note: 'no live agent can fill this seat' };
  if (error === null) return { state: 'not voted', name, note: status === 'open' ? 'no reply yet' : '' };
  return { ...rowOfError(name, error), beside: error.agent };
}

function rowOfError(name: string, error: NonNullable<Seat['error']>): BallotRow {
  const note = error.count === 1 ? error.message : `${error.message} (${count(error.count)} errors)`;
  return { state: 'error', name, note, at: error.at };
}

const KEPT_NOTE = 'has gone: a new voter fills its place, or that lapses within ten minutes';

function noteOn(name: string, members: Overview['members']): string {
  const state = members.find(({ id }) => id === name)?.state;
  if (state === 'dead' || state === 'left') return `${state}: awaited for a limited time`;
  return state === 'suspect' ? 'suspect: no response yet' : 'no response yet';
}

/** A sentence for each agent that has filled several seats, whose ballots are therefore not independent. */
export function sharedSeatsOf(ballots: readonly CastBallot[]): string[] {
  const seated = ballots.filter(({ seat }) => seat !== undefined);
  return [...new Set(seated.map(({ voter }) => voter))].flatMap((agent) => {
    const seats = seated.filter(({ voter }) => voter === agent).map(({ seat }) => seat);
    return seats.length > 1 ? `One agent, ${agent}, filled ${seats.length} seats: ${seats.join(', ')}.` : [];
  });
}
