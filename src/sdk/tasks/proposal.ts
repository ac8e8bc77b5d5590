/** Client-side proposal types. */
import type { Decision, Weighting } from '../../domain/base/events.ts';
import type { ProposalView } from '../../wire/views/views.ts';
import type { ProposalsPage } from '../../wire/views/list-pages.ts';
import type { PageFilter } from '../options/page.ts';
import type { ProposeMessage } from '../../wire/messages/votes.ts';
import type { Covers } from '../../lib/covers.ts';

/** Approval by named people or teams. Each casts their own ballot, and agents cannot outvote them. */
export interface PeopleInput {
  /**
   * Names of up to 256 people who must approve, like `alice@example.com`. Agents then vote only with `agents: true` or in a
   * `panel`. Default none.
   */
  readonly people?: readonly string[] | undefined;
  /**
   * Up to 64 teams, any member of which may approve. Members vote over HTTP, where their token or sign-in establishes their teams. Default
   * none.
   */
  readonly teams?: readonly string[] | undefined;
  /**
   * How many of the `people` must approve, by default all. With `teams`, all `people` must approve, and this is the number of team members
   * who must too, by default 1. A single rejection ends the vote.
   */
  readonly approvals?: number | undefined;
  /** Whether the agents must approve in addition to the `people`. Default false if people or teams are named. With a `panel`, only its seats vote. */
  readonly agents?: boolean | undefined;
}

/** A vote of fixed seats. No absence, error or abstention helps to approve. */
export interface PanelInput {
  /**
   * Up to 64 distinct capabilities, each of which is a seat. For each seat, one agent with that capability and a `vote` function votes.
   * Default none.
   */
  readonly panel?: readonly string[] | undefined;
  /** How many seats must approve. Default: a majority. */
  readonly needs?: number | undefined;
  /** No agent fills two seats. A seat stays empty while all agents with its capability fill other seats. Default true. */
  readonly distinct?: boolean | undefined;
}

export interface ProposalInput extends PeopleInput, PanelInput {
  /** Type of the proposal, for the `vote` functions of agents: a name like `deploy.prod`. */
  readonly type: string;
  /** Human-readable description, at most 4,096 characters. Default none. */
  readonly description?: string | undefined;
  /** What the vote is about, as JSON. Default null. */
  readonly data?: unknown;
  /** Name of the proposer, for display. Default `client`. */
  readonly proposer?: string | undefined;
  /** Fraction of the total voting weight that must take part. Default: `settings.quorum` (0.5). */
  readonly quorum?: number | undefined;
  /** How long the vote stays open. Default: 30 s for a client's proposal, an hour in a workflow or machine, and one day with people. */
  readonly timeoutMs?: number | undefined;
  /** How much a vote counts: `equal` (1 each), `health` (0–1) or `priority` (the agent's priority). Default `equal`. */
  readonly weighting?: Weighting | undefined;
  /**
   * 2 to 64 options for the `panel` to choose from. Each seat returns one as `{ choice }`. `needs` must then be a majority. Default none.
   */
  readonly choices?: readonly string[] | undefined;
}

true satisfies Covers<Omit<ProposeMessage, 'key' | 'idempotencyKey'>, keyof ProposalInput>;

interface Ballot {
  /** The proposal's id. */
  readonly proposal: string;
  /** `approve`, `reject` or `abstain`. */
  readonly decision: Decision;
  /** Kept with the ballot: 1,024 characters at most. */
  readonly reason?: string | undefined;
}

/** A `person` ballot is sent on that person's own subject. Any client may send a `voter` ballot for an outside voter of a stored vote. */
export type BallotInput = (Ballot & { readonly person: string }) | (Ballot & { readonly voter: string });

/** The result of a proposal. The weights count the electorate's ballots. People's ballots are in `proposal.people`. */
export interface ProposalResult {
  /** Id of the proposal. */
  readonly id: string;
  /** `approved`, `rejected`, `expired` (too few voted in time), or `withdrawn` (its task was cancelled). */
  readonly status: ProposalView['status'];
  /** Whether its status is `approved`. */
  readonly approved: boolean;
  /** The choice that got at least `needs` votes. */
  readonly choice?: string;
  /** Total weight of the approvals. With equal weighting, this is their number. */
  readonly approve: number;
  /** Total weight of the rejections. */
  readonly reject: number;
  /** Weight of the abstentions. They count only toward the quorum. */
  readonly abstain: number;
  /** Weight of those who have not voted. */
  readonly notVoted: number;
  /** `approve` as a share of all votes, 0–1; 0 if there are none. */
  readonly approvalRate: number;
  /** The proposal with its ballots, which may be truncated (`isShortened`). */
  readonly proposal: ProposalView;
}

/** Filter and pagination for proposals. The default is the oldest 50. */
export interface ProposalFilter extends PageFilter {
  /** Status of the proposal. */
  readonly status?: ProposalView['status'] | undefined;
}

/** A page of proposals, with overall counts. */
export type ProposalPage = ProposalsPage;

export function resultFrom(proposal: ProposalView): ProposalResult {
  const { approve, reject, abstain, notVoted, approvalRate } = proposal.tally;
  return {
    id: proposal.id,
    status: proposal.status,
    approved: proposal.approved,
    ...(proposal.choice !== undefined && { choice: proposal.choice }),
    approve: approve.weight,
    reject: reject.weight,
    abstain: abstain.weight,
    notVoted: notVoted.weight,
    approvalRate,
    proposal,
  };
}
