/** A proposal as the state holds it. Each field has a row in `proposal-fields.ts`. */
import type { ProposalId, TaskId } from './ids.ts';
import { bytesInSnapshot } from './sizes.ts';
import type { decisions, proposalOutcomes, weightings } from './statuses.ts';
import { valueBytes } from './value-bytes.ts';
import type { Submitter } from './submitter.ts';

export type Decision = (typeof decisions)[number];
/** The outcomes that voting can produce. */
export type VoteOutcome = Exclude<ProposalOutcome, 'withdrawn'>;
/** `withdrawn`: the task that waited for it was cancelled. */
export type ProposalOutcome = (typeof proposalOutcomes)[number];
export type ProposalStatus = 'open' | ProposalOutcome;
export type Weighting = (typeof weightings)[number];

export interface Voter {
  readonly id: string;
  /** In integer thousandths of a vote. */
  readonly weight: number;
  /** The agent had gone when the electorate was taken. It is not asked, and its place is filled or lapses. */
  readonly isKept?: true;
}

/** People who must approve, by name or as members of a team. An agent with the same name is a different voter. */
export interface People {
  /** No duplicates. Empty only with `teams`. */
  readonly names: readonly string[];
  /** How many people must approve. With `teams`, those are all of `names`, and at least one other member. */
  readonly approvals: number;
  readonly teams?: readonly string[];
}

/** Fixed seats, each of which casts one ballot. */
export interface Panel {
  /** Distinct capabilities. */
  readonly seats: readonly string[];
  /** How many seats must approve. With `choices` it is a majority, so at most one choice can reach it. */
  readonly needs: number;
  readonly choices?: readonly string[];
}

/** The latest error of a seat. Outside panels, `seat` is the agent's id. */
interface SeatError {
  readonly seat: string;
  readonly agent: string;
  readonly message: string;
  readonly at: number;
  /** How many errors the seat has had. */
  readonly count: number;
}

/** The optional fields that a proposer gives. A validated request and the spec have them under the same names. */
export interface ProposalOptions {
  /** Decides in place of an electorate. `quorum` is then the share of the seats that it needs, and only for display. */
  readonly panel?: Panel;
  /** No agent's ballots fill two seats of the panel. A request may omit that, and a spec has it only if true. */
  readonly distinct?: boolean;
}

export interface ProposalSpec extends ProposalOptions {
  readonly id: ProposalId;
  readonly type: string;
  readonly description: string;
  readonly data: unknown;
  readonly proposer: string;
  /** Fraction of the electorate's weight that must take part, 0 < quorum ≤ 1. */
  readonly quorum: number;
  readonly weighting: Weighting;
  /** Ledger time by which the proposal is decided. */
  readonly deadlineAt: number;
  /** Once it is taken, only the place of a voter that has gone can change. Empty if only people or a panel decide. */
  readonly electorate: readonly Voter[];
  /** The agents vote, and the electorate is yet to be taken. */
  readonly awaitsElectorate?: true;
  /** Names of voters that are not members. */
  readonly outsiders: readonly string[];
  /** People whose approval is required, in addition to the electorate's if there is one; or null. */
  readonly people: People | null;
  /** The task that waits for this approval. */
  readonly task: TaskId | null;
  /** The submitter of the task that waits or asks, or the verified caller who has opened the proposal. */
  readonly submitter?: Submitter;
  /** The verified sender of the last message that the task had read when it asked, unless that is its verified submitter. */
  readonly sender?: string;
  /** The task that has opened it with `ask`. */
  readonly asker?: { readonly id: TaskId; readonly type: string };
}

export interface Ballot {
  readonly decision: Decision;
  readonly reason: string | null;
  readonly at: number;
  /** Only in a panel: the agent that filled the seat, and the choice that it approves. */
  readonly agent?: string;
  readonly choice?: string;
  /** Only of a person who is not named: the team as whose member they have voted. */
  readonly team?: string;
}

export interface Proposal {
  /** Replaced when its electorate is taken late, or changes. */
  spec: ProposalSpec;
  readonly openedAt: number;
  status: ProposalStatus;
  decidedAt: number | null;
  /** Ballots of the electorate by voter, or of the panel by seat. */
  readonly ballots: Map<string, Ballot>;
  /** Ballots of the named people, and of the members of teams. */
  readonly peopleBallots: Map<string, Ballot>;
  /** Oldest first. Replaced, never changed in place. */
  seatErrors?: readonly SeatError[];
  /** When a hold ended while the vote was open. */
  resumedAt?: number;
  /** Bytes of the whole proposal, as `proposalBytes` measures them. */
  bytes: number;
}

export function ballotBytes(voter: string, { reason, agent, choice, team }: Ballot): number {
  const seatBytes = agent === undefined ? 0 : valueBytes({ agent, choice: choice ?? null });
  const teamBytes = team === undefined ? 0 : valueBytes({ team });
  return bytesInSnapshot.ballot + valueBytes(voter) + valueBytes(reason) + seatBytes + teamBytes;
}

/** Who cast the ballot that is stored under `key`: for which team, or in a panel for which seat and choice. */
export function originOf(
  key: string,
  { agent, choice, team }: Ballot,
): { voter: string; team?: string; seat?: string; choice?: string } {
  return agent === undefined
    ? { voter: key, ...(team !== undefined && { team }) }
    : { voter: agent, seat: key, ...(choice !== undefined && { choice }) };
}

export const REASON_LENGTH_MAX = 1_024;

/** The task that a proposer such as `task:01M…` stands for, or null. */
export function proposingTask(proposer: string): TaskId | null {
  return (/^task:([0-9A-Z]{26})$/.exec(proposer)?.[1] as TaskId | undefined) ?? null;
}
