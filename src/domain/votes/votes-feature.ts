/** How the events of proposals are applied, timed and checked. */
import type { Feature, TimerSource } from '../base/feature.ts';
import { restartWindowsOf, remember } from '../keys/key-lifetimes.ts';
import type { ProposalId } from '../base/ids.ts';
import { applyProposal, dropProposal } from './apply-proposal.ts';
import { checkDecided, checkProposal, tallyProblem } from './check-proposals.ts';
import { expireProposal } from './decide-proposals.ts';
import { relateDecided } from '../workflows/apply-relations.ts';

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

export const votesFeature: Feature<'votes'> = {
  apply: {
    'proposal.opened': (state, event, charts) => {
      applyProposal(state, event, charts.proposal);
      if (event.key !== undefined) remember(state, event.key, { proposal: event.proposal.id });
    },
    'ballot.cast': (state, event, charts) => applyProposal(state, event, charts.proposal),
    'proposal.decided': (state, event, charts) => {
      applyProposal(state, event, charts.proposal);
      restartWindowsOf(state, event.id);
      relateDecided(state, event);
    },
    'proposals.dropped': (state, { ids }) => {
      for (const id of ids) dropProposal(state, id);
    },
  },
  timers: [deadlines],
  checkState: (state, check) => {
    for (const proposal of state.proposals.values()) checkProposal(state, proposal, check);
    checkDecided(state, check);
  },
  checkChanges: (state, check, { proposals }) => {
    for (const id of proposals) {
      const proposal = state.proposals.get(id);
      if (proposal !== undefined) checkProposal(state, proposal, check);
    }
  },
  checkHistory: { 'proposal.decided': tallyProblem },
};
