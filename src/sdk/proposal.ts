/** Proposals as a client holds them. */
import type { Decision, Weighting } from '../domain/model/events.ts';
import type { ProposalsPage, ProposalView } from '../wire/views.ts';
import type { PageFilter } from './page.ts';

/** People who must approve, each by a word of their own. Nobody outvotes them. */
export interface PeopleInput {
  /**
   * Names of people who must approve: 1–63 of `A-Za-z0-9_-`, 256 at most. The agents have no vote then, unless `agents`
   * is true. Default: nobody.
   */
  readonly people?: readonly string[] | undefined;
  /** How many of these people must approve. One reject ends the vote. Default: all. */
  readonly approvals?: number | undefined;
  /** The agents vote, too, and both must approve. Default: false if people are named. */
  readonly agents?: boolean | undefined;
}

export interface ProposalInput extends PeopleInput {
  /** Type of the proposal, for the `vote` functions of agents: 1–63 of `A-Za-z0-9_-`. */
  readonly type: string;
  /** Text for people: 4,096 characters at most. Default none. */
  readonly description?: string | undefined;
  /** What the vote is about, as plain data like a task's payload. Default null. */
  readonly data?: unknown;
  /** Who proposes it, to be shown: 1–63 of `A-Za-z0-9_-`. Default `client`. */
  readonly proposer?: string | undefined;
  /** Share of the votes that must take part. Default 0.5. */
  readonly quorum?: number | undefined;
  /** How long the vote may take. Default 30 s; a day if people are asked. */
  readonly timeoutMs?: number | undefined;
  /** How much a vote counts: `equal` (1 each), `health` (0–1) or `priority` (the agent's priority). Default `equal`. */
  readonly weighting?: Weighting | undefined;
  /** Other voters beside the agents, by name. Any client may vote for them. Default none. */
  readonly voters?: readonly string[] | undefined;
}

interface Ballot {
  /** The proposal's id. */
  readonly proposal: string;
  readonly decision: Decision;
  /** Kept with the ballot: 1,024 characters at most. */
  readonly reason?: string | undefined;
}

/** `person`: a ballot on the subject that is this person's alone. `voter`: one for an outside voter, by any client. */
export type BallotInput = (Ballot & { readonly person: string }) | (Ballot & { readonly voter: string });

/** How a proposal came out. The weights are the fleet's alone: people are in `proposal.people`. */
export interface ProposalResult {
  /** Id of the proposal. */
  readonly id: string;
  /** `approved`, `rejected`, or `expired`: too few took part in time. */
  readonly status: ProposalView['status'];
  /** Whether its status is `approved`. */
  readonly approved: boolean;
  /** Weight of the votes for it. If all votes count the same, this is their number. */
  readonly approve: number;
  /** Weight of the votes against it. */
  readonly reject: number;
  /** Weight of the abstentions. They count only toward the quorum. */
  readonly abstain: number;
  /** Weight of those who have not voted. */
  readonly notVoted: number;
  /** `approve` as a share of all votes, 0–1; 0 if there are none. */
  readonly approvalRate: number;
  /** The proposal, with who voted what. See its `isShortened`. */
  readonly proposal: ProposalView;
}

/** Which proposals are listed, which part of them, and in which order; the oldest 50 of all, if it says nothing. */
export interface ProposalFilter extends PageFilter {
  /** Status of the proposal. */
  readonly status?: ProposalView['status'] | undefined;
}

/** A page of proposals, with the counts of all. */
export type ProposalPage = ProposalsPage;

export function resultFrom(proposal: ProposalView): ProposalResult {
  const { approve, reject, abstain, notVoted, approvalRate } = proposal.tally;
  return {
    id: proposal.id,
    status: proposal.status,
    approved: proposal.approved,
    approve: approve.weight,
    reject: reject.weight,
    abstain: abstain.weight,
    notVoted: notVoted.weight,
    approvalRate,
    proposal,
  };
}
