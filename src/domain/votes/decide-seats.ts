/** Decides an agent's answer for a seat of a panel. */
import { firstCharacters } from '../../lib/cut-text.ts';
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import type { AgentId, ProposalId } from '../base/ids.ts';
import { REASON_LENGTH_MAX, type Ballot, type ProposalSpec } from '../base/proposal.ts';
import { errorIn } from '../../migrations/error-ballots.ts';
import type { Member } from '../base/state.ts';
import { noProposal, refusalIfClosed, settle } from './decide-proposals.ts';
import { choiceProblem, hasFilledItsSeat } from './panel.ts';
import { offersSeat } from './seat-holders.ts';

interface SeatAnswer extends Pick<Ballot, 'decision' | 'reason' | 'choice'> {
  readonly proposal: ProposalId;
  readonly voter: AgentId;
  readonly seat: string;
  readonly isError?: boolean;
}

/** The seats for which the member has the capability. */
export function seatsFor({ panel }: ProposalSpec, member: Member | undefined): readonly string[] {
  return panel?.seats.filter((seat) => member !== undefined && offersSeat(member.profile, seat)) ?? [];
}

/** Any agent with the seat's capability may answer, because an earlier leader may have asked it. An error leaves the seat open. */
export function decideSeat(context: DecisionContext, answer: SeatAnswer): Verdict<null> {
  const { proposal: id, voter, seat, decision, reason, choice } = answer;
  const proposal = context.state.proposals.get(id);
  if (proposal === undefined) return refused('NOT_FOUND', noProposal(id));
  const member = context.state.members.get(voter);
  const isSeat = proposal.spec.panel?.seats.includes(seat) === true;
  if (!isSeat || member === undefined || !offersSeat(member.profile, seat))
    return refused('NOT_A_VOTER', `${voter} has no seat ${seat} in ${id}`);
  const first = proposal.ballots.get(seat);
  if (first !== undefined) {
    const isRepeat = first.agent === voter && first.decision === decision && first.choice === choice;
    return isRepeat
      ? accepted(null)
      : refused('ALREADY_VOTED', `seat ${seat} already voted ${first.decision}`);
  }
  if (hasFilledItsSeat(proposal, voter))
    return refused('ALREADY_VOTED', `${voter} already voted for another seat of ${id}, which is distinct`);
  const refusal = refusalIfClosed(context, proposal);
  if (refusal !== null) return refusal;
  const error =
    answer.isError === true ? errorIn(reason) : choiceProblem(proposal.spec.panel?.choices, answer);
  if (error === null) {
    context.emit({
      type: 'ballot.cast',
      id,
      voter,
      isPerson: false,
      decision,
      reason,
      seat,
      ...given({ choice }),
    });
    settle(context, proposal);
  } else {
    const message = firstCharacters(error, REASON_LENGTH_MAX);
    context.emit({ type: 'seat.failed', id, seat, agent: voter, message });
  }
  return accepted(null);
}
