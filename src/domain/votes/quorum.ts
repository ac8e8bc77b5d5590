/**
 * Vote arithmetic. Weights are integer thousandths, so sums do not depend on order.
 * Participation = weight voted (all three decisions) / weight of the electorate.
 */
import type { Decision, Voter, VoteOutcome, Weighting } from '../base/events.ts';

export interface Share {
  readonly weight: number;
  readonly count: number;
}

export interface Tally {
  readonly approve: Share;
  readonly reject: Share;
  readonly abstain: Share;
  readonly notVoted: Share;
  /** Weight that must take part. */
  readonly quorumWeight: number;
  readonly hasQuorum: boolean;
  /** approve / all ballots by weight; 0 without ballots. */
  readonly approvalRate: number;
}

/** Weight of one voter in thousandths. A negative priority weighs nothing. */
export function weightOf(weighting: Weighting, voter: { health: number; priority: number }): number {
  switch (weighting) {
    case 'equal':
      return 1_000;
    case 'health':
      return Math.round(voter.health * 1_000);
    case 'priority':
      return Math.max(0, Math.round(voter.priority * 1_000));
  }
}

export function tally(
  electorate: readonly Voter[],
  ballots: ReadonlyMap<string, { readonly decision: Decision }>,
  quorum: number,
): Tally {
  const none = () => ({ weight: 0, count: 0 });
  const shares = { approve: none(), reject: none(), abstain: none(), notVoted: none() };
  for (const voter of electorate) {
    const share = shares[ballots.get(voter.id)?.decision ?? 'notVoted'];
    share.weight += voter.weight;
    share.count += 1;
  }
  const { approve, reject, abstain, notVoted } = shares;
  const voted = approve.weight + reject.weight + abstain.weight;
  const quorumWeight = weightNeeded(quorum, voted + notVoted.weight);
  return {
    ...shares,
    quorumWeight,
    hasQuorum: voted > 0 && voted >= quorumWeight,
    approvalRate: voted === 0 ? 0 : approve.weight / voted,
  };
}

/** Converts thousandths to the units that users see, such as 3 or 2.5. */
export function votesOf(thousandths: number): number {
  return thousandths / 1_000;
}

/** Converts a tally's weights with `votesOf`. */
export function tallyInVotes({ approve, reject, abstain, notVoted, quorumWeight, ...rest }: Tally): Tally {
  const inVotes = ({ weight, count }: Share): Share => ({ weight: votesOf(weight), count });
  return {
    ...rest,
    approve: inVotes(approve),
    reject: inVotes(reject),
    abstain: inVotes(abstain),
    notVoted: inVotes(notVoted),
    quorumWeight: votesOf(quorumWeight),
  };
}

/** The least weight that reaches the quorum. Compares fractions, because in floating point 0.07 × 100 > 7. */
function weightNeeded(quorum: number, total: number): number {
  const near = Math.ceil(quorum * total);
  return near > 0 && (near - 1) / total >= quorum ? near - 1 : near;
}

/** The outcome if no further ballot arrives. A tie is a rejection. */
export function outcomeOf(counted: Tally): VoteOutcome {
  if (!counted.hasQuorum) return 'expired';
  return counted.approve.weight > counted.reject.weight ? 'approved' : 'rejected';
}

/** The outcome if no possible further ballot can change it, else null. */
export function settledOutcome(counted: Tally): VoteOutcome | null {
  if (!counted.hasQuorum) return null;
  const open = counted.notVoted.weight;
  if (counted.approve.weight > counted.reject.weight + open) return 'approved';
  if (counted.approve.weight + open <= counted.reject.weight) return 'rejected';
  return null;
}
