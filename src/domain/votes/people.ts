/**
 * People whom a proposal asks by name, SPEC V9 and V10. They are no agents, whatever these are called, and nobody
 * outvotes them: enough of them must approve, and one reject ends it. Where the fleet votes too, both must approve. The
 * fleet's own arithmetic is in `quorum.ts`.
 */
import type { Decision, People, ProposalSpec, VoteOutcome } from '../model/events.ts';
import { outcomeOf, settledOutcome, tally } from './quorum.ts';

/** People look when they can: a day, where the proposal does not say. */
export const PEOPLE_TIMEOUT_MS = 86_400_000;

type Ballots = ReadonlyMap<string, { readonly decision: Decision }>;

/** What a decision rests on. */
export interface Votes {
  readonly spec: Pick<ProposalSpec, 'electorate' | 'quorum' | 'people'>;
  /** Ballots of the electorate. */
  readonly ballots: Ballots;
  readonly peopleBallots: Ballots;
}

export interface PeopleTally {
  readonly approve: number;
  readonly reject: number;
  readonly abstain: number;
  /** Who has not answered yet, in the order of the proposal; nobody once enough have approved. */
  readonly awaited: readonly string[];
}

export function countPeople({ names, approvals }: People, ballots: Ballots): PeopleTally {
  const counts = { approve: 0, reject: 0, abstain: 0 };
  for (const { decision } of ballots.values()) counts[decision] += 1;
  const isEnough = counts.approve >= approvals;
  return { ...counts, awaited: isEnough ? [] : names.filter((name) => !ballots.has(name)) };
}

/** What the people have decided; null: they may still approve. */
export function settledByPeople(people: People, ballots: Ballots): 'approved' | 'rejected' | null {
  const { approve, reject, awaited } = countPeople(people, ballots);
  const canApprove = reject === 0 && approve + awaited.length >= people.approvals;
  if (!canApprove) return 'rejected';
  return approve >= people.approvals ? 'approved' : null;
}

/** The outcome if no further ballot came: whoever is asked must approve, and one rejection is enough. */
export function outcomeNow({ spec, ballots, peopleBallots }: Votes): VoteOutcome {
  const { electorate, quorum, people } = spec;
  const parts: VoteOutcome[] = [];
  if (electorate.length > 0) parts.push(outcomeOf(tally(electorate, ballots, quorum)));
  if (people !== null) parts.push(settledByPeople(people, peopleBallots) ?? 'expired');
  return (['rejected', 'expired'] as const).find((each) => parts.includes(each)) ?? 'approved';
}

/** The outcome if it cannot change any more; null: it can. `isAwaited`: somebody of the electorate may still vote. */
export function finalOutcome(votes: Votes, isAwaited: () => boolean): VoteOutcome | null {
  const { people, electorate } = votes.spec;
  const parts = [
    ...(electorate.length === 0 ? [] : [settledByFleet(votes, isAwaited)]),
    ...(people === null ? [] : [settledByPeople(people, votes.peopleBallots)]),
  ];
  const isOver = parts.some((each) => each === 'rejected' || each === 'expired');
  const isAgreed = parts.every((each) => each === 'approved');
  return isOver || isAgreed ? outcomeNow(votes) : null;
}

/** What the electorate has decided; null: it may still change, and somebody is there to change it. */
function settledByFleet({ spec, ballots }: Votes, isAwaited: () => boolean): VoteOutcome | null {
  const counted = tally(spec.electorate, ballots, spec.quorum);
  return settledOutcome(counted) ?? (isAwaited() ? null : outcomeOf(counted));
}
