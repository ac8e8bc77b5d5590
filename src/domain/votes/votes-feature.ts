/** How the events of proposals are applied, timed and checked. */
import type { Feature, TimerSource } from '../base/feature.ts';
import { restartWindowsOf, remember } from '../keys/key-lifetimes.ts';
import type { ProposalId } from '../base/ids.ts';
import {
  applyElectorate,
  applyElectorateChange,
  applyProposal,
  applySeatError,
  dropProposal,
} from './apply-proposal.ts';
import { checkDecided, checkPeopleVotes, checkProposal, tallyProblem } from './check-proposals.ts';
import { expireProposal, settle } from './decide-proposals.ts';
import { relateDecided } from '../workflows/apply-relations.ts';
import { awaitedUntil } from './restart-wait.ts';
import { winningChoice } from './panel.ts';
import { present } from '../../lib/assert.ts';

const deadlines: TimerSource = {
  name: 'proposal.deadline',
  ids: ({ proposals }) => proposals.keys(),
  changedBy: { 'proposal.opened': ({ proposal }) => proposal.id, 'proposal.decided': ({ id }) => id },
  dueAt: ({ proposals }, id: ProposalId) => {
    const proposal = proposals.get(id);
    return proposal?.status === 'open' ? proposal.spec.deadlineAt : null;
  },
  fire: (context, id: ProposalId) => {
    const proposal = context.state.proposals.get(id);
    if (proposal?.status === 'open') expireProposal(context, proposal);
  },
};

/** If the voter has returned by then, the timer decides nothing. */
const restartWaits: TimerSource = {
  name: 'proposal.restartWait',
  ids: ({ proposals, counts }) => (counts.proposals.open === 0 ? [] : proposals.keys()),
  changedBy: {
    'ballot.cast': ({ id }) => id,
    'proposal.decided': ({ id }) => id,
    'electorate.changed': ({ id }) => id,
    'voter.left': 'all',
    'voter.dropped': 'all',
    'member.left': 'all',
    'member.died': 'all',
    'work.resumed': 'all',
  },
  dueAt: (state, id: ProposalId) => {
    const proposal = state.proposals.get(id);
    if (proposal?.status !== 'open' || proposal.spec.electorate.length === 0) return null;
    const until = awaitedUntil(state, proposal);
    return until < proposal.spec.deadlineAt ? Math.max(until, state.at) : null;
  },
  fire: (context, id: ProposalId) => {
    const proposal = context.state.proposals.get(id);
    if (proposal !== undefined) settle(context, proposal);
  },
};

export const votesFeature: Feature<'votes'> = {
  apply: {
    'proposal.opened': (state, event, charts) => {
      applyProposal(state, event, charts.proposal);
      if (event.key !== undefined) remember(state, event.key, { proposal: event.proposal.id });
    },
    'ballot.cast': (state, event, charts) => applyProposal(state, event, charts.proposal),
    'electorate.taken': applyElectorate,
    'electorate.changed': applyElectorateChange,
    'seat.failed': applySeatError,
    'proposal.decided': (state, event, charts) => {
      applyProposal(state, event, charts.proposal);
      restartWindowsOf(state, event.id);
      relateDecided(
        state,
        event,
        winningChoice(present(state.proposals.get(event.id), 'proposal ', event.id)),
      );
    },
    'proposals.dropped': (state, { ids }) => {
      for (const id of ids) dropProposal(state, id);
    },
  },
  timers: [deadlines, restartWaits],
  checkState: (state, check) => {
    for (const proposal of state.proposals.values()) checkProposal(state, proposal, check);
    checkDecided(state, check);
    checkPeopleVotes(state, check);
  },
  checkChanges: (state, check, { proposals }) => {
    for (const id of proposals) {
      const proposal = state.proposals.get(id);
      if (proposal !== undefined) checkProposal(state, proposal, check);
    }
  },
  checkHistory: { 'proposal.decided': tallyProblem },
};
