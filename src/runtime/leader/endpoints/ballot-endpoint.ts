/** Handles an agent's ballot, or its list of ballots for seats. */
import { accepted, refused, type DecisionContext, type Verdict } from '../../../domain/base/decision.ts';
import type { Problem } from '../../../domain/base/errors.ts';
import type { AgentId, ProposalId } from '../../../domain/base/ids.ts';
import { decideBallot } from '../../../domain/votes/decide-proposals.ts';
import { decideSeat } from '../../../domain/votes/decide-seats.ts';
import type { Incoming } from '../../../ports.ts';
import type { AgentBallot, BallotList } from '../../../wire/messages/votes.ts';
import type { Leader } from '../leader.ts';
import { isErrorBallot } from '../../../migrations/error-ballots.ts';

/** The ballot, the decision that it may complete, and the release or failure of the task that awaited it. */
const EVENTS_PER_BALLOT = 3;
/** The voter was removed or forgotten, so no proposal is waiting for its ballot. */
const notAMember = refused('NOT_A_MEMBER', 'join first');

export function ballot(
  leader: Leader,
  voter: AgentId,
  body: AgentBallot | BallotList,
  message: Incoming,
): void {
  const { requestQueue, options } = leader;
  const { term } = options.author;
  if (!('ballots' in body)) {
    requestQueue.decide(message, {
      decide: (context) => (context.state.members.has(voter) ? decideOne(context, voter, body) : notAMember),
      view: () => ({ term }),
    });
    return;
  }
  requestQueue.decide<RefusedBallot[]>(message, {
    events: EVENTS_PER_BALLOT * body.ballots.length,
    decide: (context) => decideList(context, voter, body),
    // The agent gives up a refused ballot, so a deposed leader must not refuse it.
    isRefusal: (refusals) => refusals.length > 0,
    view: (refusals) => ({ term, refusals }),
  });
}

type RefusedBallot = Problem & { readonly index: number };

/** The ballots are independent: one that is refused does not affect the others. */
function decideList(
  context: DecisionContext,
  voter: AgentId,
  { ballots }: BallotList,
): Verdict<RefusedBallot[]> {
  if (!context.state.members.has(voter)) return notAMember;
  if ((context.excessBytes ?? 0) > 0)
    return refused('TOO_LARGE', 'the ledger entry may exceed the NATS message limit: send fewer ballots');
  return accepted(
    ballots.flatMap((each, index) => {
      const verdict = decideOne(context, voter, each);
      return verdict.kind === 'refused' ? [{ index, ...verdict.problem }] : [];
    }),
  );
}

function decideOne(context: DecisionContext, voter: AgentId, body: AgentBallot): Verdict<null> {
  const { decision, reason = null, seat, choice, isError = false } = body;
  const proposal = body.proposal as ProposalId;
  if (seat !== undefined)
    return decideSeat(context, {
      proposal,
      voter,
      seat,
      decision,
      reason,
      isError,
      ...(choice !== undefined && { choice }),
    });
  if (choice !== undefined) return refused('INVALID', 'choice requires seat');
  const hasFailed = body.isError ?? isErrorBallot({ decision, reason });
  return decideBallot(context, { proposal, voter, by: 'agent', decision, reason, isError: hasFailed });
}
