import type { People, ProposalOptions, ProposalSpec, Weighting } from '../base/proposal.ts';

/** A validated request to open a proposal. */
export interface ProposalRequest
  extends
    Pick<ProposalSpec, 'type' | 'description' | 'data' | 'proposer' | 'submitter' | 'sender' | 'asker'>,
    ProposalOptions {
  readonly quorum: number | null;
  readonly timeoutMs: number | null;
  readonly weighting: Weighting;
  /** Outside voters. No request names any, but a stored schedule or an expired vote that is asked again may. */
  readonly voters: readonly string[];
  /** People who must approve, or null. */
  readonly people: People | null;
  /** Whether the members and `voters` vote. False only where people or a panel are named. */
  readonly hasFleet: boolean;
}
