/**
 * The limits on open votes. `proposalsOpenMax` bounds the calls of vote functions. A vote that waits for people calls none and may stay open
 * for weeks, so those are bounded by their bytes, and never delay a vote in which only agents decide.
 */
import type { DecisionContext } from '../base/decision.ts';
import type { FleetState, PeopleVotes, Proposal } from '../base/state.ts';
import { peopleVotesBytesMaxOf } from '../capacity/fullness.ts';
import { settledByPanel } from './panel.ts';
import { hasFleet } from './people.ts';
import type { ProposalRequest } from './proposal-request.ts';
import { settledOutcome, tally } from './quorum.ts';

type Deciders = Pick<ProposalRequest, 'people' | 'panel' | 'hasFleet'>;

/** Call with -1 before an event changes the proposal, and with 1 afterwards. */
export function countPeopleVote(totals: PeopleVotes, proposal: Proposal, sign: 1 | -1): void {
  if (proposal.status !== 'open' || proposal.spec.people === null) return;
  totals.open += sign;
  totals.bytes += sign * proposal.bytes;
  if (awaitsAgents(proposal)) totals.awaitingAgents += sign;
}

export function peopleVotesIn({ proposals }: Pick<FleetState, 'proposals'>): PeopleVotes {
  const totals = { open: 0, bytes: 0, awaitingAgents: 0 };
  for (const proposal of proposals.values()) countPeopleVote(totals, proposal, 1);
  return totals;
}

function awaitsAgents({ spec, ballots }: Proposal): boolean {
  if (spec.panel !== undefined) return settledByPanel(spec.panel, ballots) === null;
  return hasFleet(spec) && settledOutcome(tally(spec.electorate, ballots, spec.quorum)) === null;
}

/** Why these votes cannot all be opened now, or null. */
export function limitOfOpenVotes(
  { state, settings }: DecisionContext,
  votes: readonly Deciders[],
): string | null {
  const { open, bytes, awaitingAgents } = state.peopleVotes;
  let ofAgents = state.counts.proposals.open - open;
  let ofBoth = awaitingAgents;
  for (const vote of votes) {
    if (vote.people === null) ofAgents += 1;
    else if (bytes >= peopleVotesBytesMaxOf(settings))
      return `the votes that wait for people fill their ${peopleVotesBytesMaxOf(settings)} bytes, a fifth of keptBytesMax, and some must be decided first`;
    else if (vote.hasFleet || vote.panel !== undefined) ofBoth += 1;
    else continue;
    if (ofAgents + (vote.people === null ? 0 : ofBoth) > settings.proposalsOpenMax)
      return `at most ${settings.proposalsOpenMax} proposals can wait for agents at once (proposalsOpenMax)`;
  }
  return null;
}
