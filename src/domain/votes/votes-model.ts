/** The events and state of proposals, which include the approvals of tasks. */
import { counted } from '../../lib/counted.ts';
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import { column, rowOf, type Column, type RowCodec } from '../base/rows.ts';
import { counter, orderedSet, recordMap } from '../base/state-parts.ts';
import type { ProposalId } from '../base/ids.ts';
import type { RequestKey } from '../base/request-fields.ts';
import { decisions, proposalStatuses, weightings } from '../base/statuses.ts';
import type {
  Ballot,
  Decision,
  People,
  Proposal,
  ProposalOutcome,
  ProposalSpec,
  Voter,
} from '../base/proposal.ts';
import { proposalBytes } from '../base/proposal-fields.ts';
import type { Covers } from '../../lib/covers.ts';
import { given } from '../base/fields.ts';
import { truncated } from '../../lib/cut-text.ts';

export interface VoteEvents {
  /** `by` is the authenticated sender. `proposer` is an unverified name that the sender chose. */
  'proposal.opened': { readonly proposal: ProposalSpec; readonly key?: RequestKey; readonly by?: string };
  'ballot.cast': {
    readonly id: ProposalId;
    readonly voter: string;
    /** The voter is one of the proposal's people, not of its electorate. */
    readonly isPerson: boolean;
    readonly decision: Decision;
    readonly reason: string | null;
    /** Who sent it, if that was not the voter. */
    readonly by?: string;
    /** Only of a person who votes as a member of this team. */
    readonly team?: string;
    /** Only in a panel. */
    readonly seat?: string;
    readonly choice?: string;
  };
  'electorate.taken': { readonly id: ProposalId; readonly electorate: readonly Voter[] };
  /** The place of a voter that has gone is filled by `to`, or else removed. */
  'electorate.changed': { readonly id: ProposalId; readonly from: string; readonly to?: Voter };
  /** The vote function of this agent has failed. The seat stays open. Outside panels, `seat` is the agent's id. */
  'seat.failed': {
    readonly id: ProposalId;
    readonly seat: string;
    readonly agent: string;
    readonly message: string;
  };
  'proposal.decided': { readonly id: ProposalId; readonly outcome: ProposalOutcome };
  /** Retention removed these decided proposals. */
  'proposals.dropped': { readonly ids: readonly ProposalId[] };
}

export interface VoteState {
  readonly proposals: Map<ProposalId, Proposal>;
  /** Decided proposals in order of decision, except approvals of retained tasks, which are dropped with their task. */
  readonly decided: Set<ProposalId>;
  /** Ever opened, dropped ones too. */
  proposalsCreated: number;
}

const ballotRow = rowOf<Ballot & { readonly voter: string }>('a ballot', {
  voter: column.text(),
  decision: column.oneOf(decisions),
  reason: column.textOrNull(),
  at: column.number,
  agent: column.added(),
  choice: column.added(),
  team: column.added(),
});

const ballotsColumn: Column<Map<string, Ballot>> = {
  write: (ballots) => Array.from(ballots, ([voter, ballot]) => ballotRow.write({ voter, ...ballot })),
  read: (fields) => new Map(fields.list(ballotRow.read).map(({ voter, ...ballot }) => [voter, ballot])),
};

/** The row has the fields of the spec inline, and omits `bytes`, which follows from the rest. */
const flatRow = rowOf<ProposalSpec & Omit<Proposal, 'spec' | 'bytes'>>('a proposal', {
  id: column.text(),
  type: column.text(),
  description: column.text(),
  data: column.opaque(),
  proposer: column.text(),
  quorum: column.number,
  weighting: column.oneOf(weightings),
  deadlineAt: column.number,
  electorate: column.rows(
    rowOf<Voter>('a voter', { id: column.text(), weight: column.count, isKept: column.added() }),
  ),
  outsiders: column.texts,
  people: column.rowOrNull(
    rowOf<People>('the people of a proposal', {
      names: column.texts,
      approvals: column.count,
      teams: column.added(),
    }),
  ),
  task: column.textOrNull(),
  openedAt: column.number,
  status: column.oneOf(proposalStatuses),
  decidedAt: column.numberOrNull,
  ballots: ballotsColumn,
  peopleBallots: ballotsColumn,
  panel: column.added(),
  seatErrors: column.added(),
  resumedAt: column.added(),
  distinct: column.added(),
  submitter: column.added(),
  awaitsElectorate: column.added(),
  asker: column.added(),
  sender: column.added(),
});

// The reader takes every field that it does not name for a field of the spec.
true satisfies Covers<
  Proposal,
  | 'spec'
  | 'openedAt'
  | 'status'
  | 'decidedAt'
  | 'ballots'
  | 'peopleBallots'
  | 'seatErrors'
  | 'resumedAt'
  | 'bytes'
>;

const proposalRow: RowCodec<Proposal> = {
  write: (proposal) => flatRow.write({ ...proposal.spec, ...proposal }),
  read: (row) => {
    const { openedAt, status, decidedAt, ballots, peopleBallots, seatErrors, resumedAt, ...spec } =
      flatRow.read(row);
    const added = given({ seatErrors, resumedAt });
    const proposal = { spec, openedAt, status, decidedAt, ballots, peopleBallots, bytes: 0, ...added };
    proposal.bytes = proposalBytes(proposal);
    return proposal;
  },
};

/** A decided proposal never changes, so copies of the state share it. */
function copyOfProposal(proposal: Proposal): Proposal {
  if (proposal.decidedAt !== null) return proposal;
  return { ...proposal, ballots: new Map(proposal.ballots), peopleBallots: new Map(proposal.peopleBallots) };
}

export const votesModel = defineModel<VoteEvents, VoteState>()({
  events: {
    'proposal.opened': { about: 'proposal', kind: 'proposal.opened' },
    'ballot.cast': { about: 'proposal', kind: 'ballot.cast' },
    'electorate.taken': {
      about: 'proposal',
      kind: null,
      describe: ({ electorate }) => ({
        tone: 'plain',
        text: `a vote has got ${counted(electorate.length, 'voter')}`,
        detail: null,
      }),
    },
    'electorate.changed': {
      about: 'proposal',
      kind: null,
      format: formatFor.keptPlaces,
      describe: ({ from, to }) => ({
        tone: 'plain',
        text: to === undefined ? `a vote no longer waits for ${from}` : `${to.id} has joined a vote`,
        detail: to === undefined || to.id === from ? null : `in place of ${from}`,
      }),
    },
    'seat.failed': {
      about: 'proposal',
      kind: null,
      describe: ({ agent, seat, message }) => ({
        tone: 'warn',
        text: `${agent} failed to vote${seat === agent ? '' : ` for seat ${seat}`}`,
        detail: truncated(message, 120),
      }),
    },
    'proposal.decided': { about: 'proposal', kind: 'proposal.decided' },
    'proposals.dropped': {
      about: 'proposals',
      kind: null,
      describe: ({ ids }) => ({
        tone: 'plain',
        text: `${counted(ids.length, 'decided proposal')} no longer kept`,
        detail: null,
      }),
    },
  },
  state: {
    proposals: recordMap({ keyOf: ({ spec }) => spec.id, row: proposalRow, copy: copyOfProposal }),
    decided: orderedSet(),
    proposalsCreated: counter,
  },
});
