/** The ballots that the task which opened a vote is told. They are copied, because retention may drop the proposal first. */
import { truncated } from '../../lib/cut-text.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { originOf, type Ballot, type Proposal } from '../base/proposal.ts';

export interface StoredBallot extends Pick<Ballot, 'decision' | 'reason' | 'choice' | 'team'> {
  readonly seat?: string;
  readonly voter: string;
  readonly isPerson: boolean;
}

const BALLOTS_MAX = 100;
const BALLOTS_BYTES_MAX = 16_384;
/** Length of a reason that does not fit whole. */
const SHORT_REASON_LENGTH = 80;

/** People come first, and then the other voters, each in the order in which they voted. `capacity` is in bytes. */
export function ballotsWithin({ peopleBallots, ballots }: Proposal, capacity: number): StoredBallot[] {
  const all = [...listed(peopleBallots, true), ...listed(ballots, false)].slice(0, BALLOTS_MAX);
  const bytesMax = Math.min(capacity, BALLOTS_BYTES_MAX);
  let bytes = valueBytes(all);
  for (let i = all.length - 1; i >= 0 && bytes > bytesMax; i -= 1) {
    const whole = all[i] as StoredBallot;
    all[i] = {
      ...whole,
      reason: whole.reason === null ? null : truncated(whole.reason, SHORT_REASON_LENGTH),
    };
    bytes += valueBytes(all[i]) - valueBytes(whole);
  }
  while (bytes > bytesMax && all.length > 0) bytes -= valueBytes(all.pop());
  return all;
}

/** The order of a map survives a snapshot. */
function listed(ballots: Proposal['ballots'], isPerson: boolean): StoredBallot[] {
  return Array.from(ballots, ([key, ballot]) => ({
    ...originOf(key, ballot),
    decision: ballot.decision,
    reason: ballot.reason,
    isPerson,
  }));
}
