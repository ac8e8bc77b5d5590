/** Recognises a task that a vote has stopped. No retry may run it without a new vote. */
import type { Proposal } from './proposal.ts';
import { isErrorBallot } from '../../migrations/error-ballots.ts';
import type { FleetState, Task } from './state.ts';

/** The `name` of the error of a task whose vote expired. Its code is `NOT_APPROVED`, as after a rejection. */
export const VOTE_EXPIRED = 'VoteExpired';

/** How many expired votes a task keeps beside its current one. */
export const EXPIRED_VOTES_KEPT = 10;

/** For a failed task. One that needs approval and expired before it ran may have expired during its vote. */
export function wasNotApproved({ attempt, error, spec, typeApproval }: Task): boolean {
  if (typeApproval !== undefined) return !typeApproval.isGranted;
  return (
    attempt === 0 && spec.proposal !== null && (error?.code === 'NOT_APPROVED' || error?.code === 'EXPIRED')
  );
}

type Proposals = Pick<FleetState, 'proposals'>;

function stoppingVoteOf({ proposals }: Proposals, task: Task): Proposal | undefined {
  const id = task.spec.proposal;
  return id !== null && task.status === 'failed' && wasNotApproved(task) ? proposals.get(id) : undefined;
}

function hasRejectingBallot({ ballots, peopleBallots }: Proposal): boolean {
  return [...ballots.values(), ...peopleBallots.values()].some(({ decision }) => decision === 'reject');
}

/** The task's vote, if it may be asked again. After a single rejecting ballot it may not, or an operator could ask until nobody objects. */
export function reopenableVoteOf(state: Proposals, task: Task): Proposal | undefined {
  const vote = stoppingVoteOf(state, task);
  return vote?.status === 'expired' && !hasRejectingBallot(vote) ? vote : undefined;
}

/** Whether voters have refused the task. Without a panel, errors can also end a vote as `rejected`, and those are no refusal. */
export function wasVotedDown(state: Proposals, task: Task): boolean {
  const vote = stoppingVoteOf(state, task);
  if (vote === undefined) return false;
  return (
    hasRejectingBallot(vote) ||
    (vote.status === 'rejected' && ![...vote.ballots.values()].some(isErrorBallot))
  );
}
