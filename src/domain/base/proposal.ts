/** A proposal as the state holds it, and its size. */
import type { ProposalId, TaskId } from './ids.ts';
import { bytesInSnapshot } from './sizes.ts';
import type { decisions, proposalOutcomes, weightings } from './statuses.ts';
import { valueBytes } from './value-bytes.ts';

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
}

/** People who must approve, by name. An agent with the same name is a different voter. */
export interface People {
  /** No duplicates. */
  readonly names: readonly string[];
  /** How many of them must approve: 1 to all. */
  readonly approvals: number;
}

export interface ProposalSpec {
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
  /** Fixed when the proposal opens. Empty if only people decide. */
  readonly electorate: readonly Voter[];
  /** Names of voters that are not members. */
  readonly outsiders: readonly string[];
  /** People whose approval is required, in addition to the electorate's if there is one; or null. */
  readonly people: People | null;
  /** The task that waits for this approval. */
  readonly task: TaskId | null;
}

export interface Ballot {
  readonly decision: Decision;
  readonly reason: string | null;
  readonly at: number;
}

export interface Proposal {
  readonly spec: ProposalSpec;
  readonly openedAt: number;
  status: ProposalStatus;
  decidedAt: number | null;
  /** Ballots of the electorate. */
  readonly ballots: Map<string, Ballot>;
  /** Ballots of the people who are asked by name. */
  readonly peopleBallots: Map<string, Ballot>;
  /** Bytes of the whole proposal, as `proposalBytes` measures them. */
  bytes: number;
}

/** Bytes of a proposal, including its ballots. */
export function proposalBytes({
  spec,
  ballots,
  peopleBallots,
}: Pick<Proposal, 'spec' | 'ballots' | 'peopleBallots'>): number {
  let bytes = bytesInSnapshot.proposal + valueBytes([spec.type, spec.description, spec.data, spec.proposer]);
  for (const { id } of spec.electorate) bytes += bytesInSnapshot.voter + id.length;
  bytes += valueBytes(spec.outsiders) + valueBytes(spec.people);
  for (const [voter, { reason }] of [...ballots, ...peopleBallots]) bytes += ballotBytes(voter, reason);
  return bytes;
}

export function ballotBytes(voter: string, reason: string | null): number {
  return bytesInSnapshot.ballot + valueBytes(voter) + valueBytes(reason);
}

/** The task that a proposer such as `task:01M…` stands for, or null. */
export function proposingTask(proposer: string): TaskId | null {
  return (/^task:([0-9A-Z]{26})$/.exec(proposer)?.[1] as TaskId | undefined) ?? null;
}
