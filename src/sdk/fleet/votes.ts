/** Calls on proposals and ballots. */
import { checkObject } from '../../wire/validation/unknown-name.ts';
import {
  resultFrom,
  type BallotInput,
  type ProposalFilter,
  type ProposalInput,
  type ProposalPage,
  type ProposalResult,
} from '../tasks/proposal.ts';
import { proposalWith } from '../requests/request-defaults.ts';
import { atCall } from '../requests/stack.ts';
import type { FleetSession } from './session.ts';

export async function openProposal(
  { caller, random, defaults }: FleetSession,
  proposal: ProposalInput,
): Promise<string> {
  return (await caller.call('propose', { key: random.id(), ...proposalWith(defaults, proposal) })).id;
}

export async function awaitDecision({ awaiting }: FleetSession, id: string): Promise<ProposalResult> {
  try {
    return resultFrom(await awaiting.decisions.wait(id));
  } catch (error) {
    throw atCall(error);
  }
}

export async function listProposals({ caller }: FleetSession, filter: ProposalFilter): Promise<ProposalPage> {
  checkObject(filter, 'filter');
  return await caller.call('proposals', filter);
}

export async function castBallot({ caller }: FleetSession, ballot: BallotInput): Promise<void> {
  checkObject(ballot, 'ballot');
  await caller.call('vote', ballot);
}
