/** How ledger events change proposals. */
import { assert, assertNever, present } from '../../lib/assert.ts';
import type { EventOf } from '../base/events.ts';
import type { ProposalId } from '../base/ids.ts';
import { isGate, type FleetState, type Proposal, type ProposalStatus } from '../base/state.ts';
import { follow, type Chart, type EventGuards } from '../base/transitions.ts';
import { ballotBytes } from '../base/proposal.ts';
import { proposalBytes } from '../base/proposal-fields.ts';
import { arrivalTime } from '../restores/hold.ts';
import { countPeopleVote } from './open-votes.ts';
import { given } from '../base/fields.ts';

export type ProposalEvent = EventOf<'proposal.opened' | 'ballot.cast' | 'proposal.decided'>;

export const proposalGuards = {
  isApproved: (event: EventOf<'proposal.decided'>) => event.outcome === 'approved',
  isRejected: (event: EventOf<'proposal.decided'>) => event.outcome === 'rejected',
  isWithdrawn: (event: EventOf<'proposal.decided'>) => event.outcome === 'withdrawn',
} satisfies EventGuards;

export function applyProposal(state: FleetState, event: ProposalEvent, chart: Chart): void {
  const id = event.type === 'proposal.opened' ? event.proposal.id : event.id;
  const known = state.proposals.get(id);
  const from = { what: `proposal ${id}`, status: known?.status ?? chart.initial };
  const status = follow(chart, proposalGuards, from, event) as ProposalStatus;
  switch (event.type) {
    case 'proposal.opened': {
      const proposal: Proposal = {
        spec: event.proposal,
        openedAt: state.at,
        status,
        decidedAt: null,
        ballots: new Map(),
        peopleBallots: new Map(),
        bytes: 0,
      };
      proposal.bytes = proposalBytes(proposal);
      state.proposals.set(id, proposal);
      state.bytes.kept += proposal.bytes;
      state.proposalsCreated += 1;
      state.counts.proposals[status] += 1;
      countPeopleVote(state.peopleVotes, proposal, 1);
      break;
    }
    case 'ballot.cast': {
      const proposal = present(known, from.what);
      const ballots = event.isPerson ? proposal.peopleBallots : proposal.ballots;
      const { voter, seat, decision, reason, choice, team } = event;
      const key = seat ?? voter;
      assert(!ballots.has(key), `${key} votes twice on ${id}`);
      const at = Math.max(proposal.openedAt, arrivalTime(state, state.at));
      const ballot = {
        decision,
        reason,
        at,
        ...(team !== undefined && { team }),
        ...(seat !== undefined && { agent: voter, ...given({ choice }) }),
      };
      countPeopleVote(state.peopleVotes, proposal, -1);
      ballots.set(key, ballot);
      const bytes = ballotBytes(key, ballot);
      proposal.bytes += bytes;
      state.bytes.kept += bytes;
      countPeopleVote(state.peopleVotes, proposal, 1);
      break;
    }
    case 'proposal.decided': {
      const proposal = present(known, from.what);
      countPeopleVote(state.peopleVotes, proposal, -1);
      state.counts.proposals[proposal.status] -= 1;
      state.counts.proposals[status] += 1;
      proposal.status = status;
      proposal.decidedAt = state.at;
      state.counts.decisions[event.outcome] += 1;
      if (isGate(state, proposal)) break;
      state.decided.add(id);
      state.bytes.decided += proposal.bytes;
      break;
    }
    default:
      assertNever(event);
  }
}

export function applyElectorate(state: FleetState, { id, electorate }: EventOf<'electorate.taken'>): void {
  const proposal = present(state.proposals.get(id), `proposal ${id}`);
  const { awaitsElectorate, ...spec } = proposal.spec;
  assert(
    proposal.status === 'open' && awaitsElectorate === true,
    `${id} takes an electorate, and awaits none`,
  );
  change(state, proposal, { spec: { ...spec, electorate } });
}

export function applyElectorateChange(
  state: FleetState,
  { id, from, to }: EventOf<'electorate.changed'>,
): void {
  const proposal = present(state.proposals.get(id), `proposal ${id}`);
  const { spec, status, ballots } = proposal;
  assert(status === 'open' && !ballots.has(from), `the place of ${from} in ${id} changes, and is not open`);
  const electorate = spec.electorate.flatMap((each) => (each.id === from ? (to ?? []) : each));
  change(state, proposal, { spec: { ...spec, electorate } });
}

/** Replaces these fields, and keeps the totals. */
function change(state: FleetState, proposal: Proposal, fields: Partial<Proposal>): void {
  const { bytes } = proposal;
  countPeopleVote(state.peopleVotes, proposal, -1);
  Object.assign(proposal, fields);
  proposal.bytes = proposalBytes(proposal);
  state.bytes.kept += proposal.bytes - bytes;
  countPeopleVote(state.peopleVotes, proposal, 1);
}

export function applySeatError(
  state: FleetState,
  { id, seat, agent, message }: EventOf<'seat.failed'>,
): void {
  const proposal = present(state.proposals.get(id), `proposal ${id}`);
  assert(
    proposal.status === 'open' && !proposal.ballots.has(seat),
    `seat ${seat} of ${id} fails, and is not open`,
  );
  const { seatErrors = [] } = proposal;
  const count = (seatErrors.find((each) => each.seat === seat)?.count ?? 0) + 1;
  const others = seatErrors.filter((each) => each.seat !== seat);
  change(state, proposal, { seatErrors: [...others, { seat, agent, message, at: state.at, count }] });
}

export function dropProposal({ proposals, decided, counts, bytes }: FleetState, id: ProposalId): void {
  const proposal = present(proposals.get(id), `proposal ${id}`);
  assert(proposal.status !== 'open', `proposal ${id} is dropped while open`);
  proposals.delete(id);
  bytes.kept -= proposal.bytes;
  if (decided.delete(id)) bytes.decided -= proposal.bytes;
  counts.proposals[proposal.status] -= 1;
  counts.proposalsDropped += 1;
}
