/** Votes with outside voters. No request can open one, but a ledger may hold them, so the leader decides them here without a request. */
import { decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import type { ProposalRequest } from '../../../src/domain/votes/proposal-request.ts';
import { present } from '../../../src/lib/assert.ts';
import { accept, proposalOf } from '../../unit/support/harness.ts';
import type { Stage } from '../behaviours/stage.ts';

/** Resolves with the proposal's id once that is in the ledger. */
export async function openWithVoters(stage: Stage, request: Partial<ProposalRequest>): Promise<string> {
  const leader = present(stage.fleet.leader()?.elector?.leader, 'a leader');
  const name = { key: `outside-${leader.state.sequence}`, digest: 'body' };
  const id = accept(decidePropose(leader.context(), proposalOf(request), name));
  await stage.until('the vote is stored', () => stage.ledger.proposals.has(id));
  return id;
}
