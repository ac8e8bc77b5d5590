/**
 * Opens a new vote for a task whose vote expired. The leader copies the stored proposal, so no agent's code and no payload is needed. The new
 * vote has its own id and no ballots, and the expired one stays as it ended.
 */
import { bytesLimitOf, refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { EventOf } from '../base/events.ts';
import { EXPIRED_VOTES_KEPT, reopenableVoteOf } from '../base/not-approved.ts';
import { optionsIn } from '../base/proposal-fields.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState, Proposal, Task } from '../base/state.ts';
import { openProposal, refusalOf } from './decide-proposals.ts';
import type { ProposalRequest } from './proposal-request.ts';
import { hasFleet } from './people.ts';

/** The same question with as much time. Where the fleet votes, the electorate is taken anew. */
export function requestLike({ spec, openedAt }: Proposal): ProposalRequest {
  const { type, description, data, proposer, quorum, weighting, people } = spec;
  return {
    type,
    description,
    data,
    proposer,
    quorum,
    weighting,
    people,
    timeoutMs: spec.deadlineAt - openedAt,
    voters: spec.outsiders,
    hasFleet: hasFleet(spec),
    distinct: false,
    ...optionsIn(spec),
    ...(spec.submitter && { submitter: spec.submitter }),
  };
}

export function reopenableVotesOf(state: FleetState, tasks: readonly Task[]): Proposal[] {
  return tasks.flatMap((task) => reopenableVoteOf(state, task) ?? []);
}

/** The limits that new proposals must meet. Null if these can all be opened again. */
export function refusalOfReopening(context: DecisionContext, votes: readonly Proposal[]): Refusal | null {
  if (votes.length === 0) return null;
  const limit = context.refusalOfNew?.() ?? bytesLimitOf(context);
  if (limit !== null) return refused('LIMIT_REACHED', limit);
  // The size of the request is no limit here, because each vote may go into another entry.
  return refusalOf({ ...context, excessBytes: 0 }, votes.map(requestLike));
}

/** Emits the retry, after a new vote if the task needs one. */
export function emitRetry(context: DecisionContext, task: Task, retry: EventOf<'task.retried'>): void {
  const expired = reopenableVoteOf(context.state, task);
  if (expired === undefined) {
    context.emit(retry);
    return;
  }
  const { members, keptPlaces } = context.state;
  const voters = hasFleet(expired.spec) ? members.size + keptPlaces.size : 0;
  context.mayBreak?.(expired.bytes + voters * bytesInEntry.namedVoter);
  const displaced = task.expiredVotes?.at(-EXPIRED_VOTES_KEPT);
  context.emit({ ...retry, proposal: openProposal(context, requestLike(expired), task.spec.id).id });
  if (displaced !== undefined) context.emit({ type: 'proposals.dropped', ids: [displaced] });
}
