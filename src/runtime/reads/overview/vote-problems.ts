/** The rows of "Needs attention" for voters that throw and for votes that keep expiring, by proposal type. */
import { errorIn, isErrorBallot, type Proposal } from '../../../domain/base/proposal.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { nameList } from '../../../domain/base/work-problems.ts';
import { APPROVAL_TYPE } from '../../../domain/votes/vote-title.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { HOUR_MS } from '../../../lib/duration.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import type { Catalog } from '../indexes/catalog.ts';

type Concern = OverviewView['attention'][number];

interface VoterError {
  readonly id: string;
  readonly voter: string;
  readonly seat?: string;
  readonly message: string;
  readonly at: number;
}

const EXAMINED_MAX = 200;
/** Errors that are examined in one vote. */
const BALLOTS_MAX = 50;
const RECENT_MS = 24 * HOUR_MS;
const EXPIRED_IN_A_ROW_MIN = 3;
const DETAIL_MAX = 120;
const link = { kind: 'vote', view: 'votes' } as const;

/** The approvals of all task types share one default type, which says nothing. They go by the type of their task. */
export function votedType({ spec: { type, task, data } }: Proposal): string {
  const isDefault = type === APPROVAL_TYPE && task !== null;
  return isDefault && isRecord(data) && typeof data['type'] === 'string' ? data['type'] : type;
}

/** If `about` is a voter that has failed, its rows have only its own errors. */
export function voteProblemRows(catalog: Catalog, at: number, about: string | undefined): Concern[] {
  const byType = new Map<string, Proposal[]>();
  for (const proposal of catalog.proposals({}, { skip: 0, take: EXAMINED_MAX, order: 'newest' }).items)
    if ((proposal.decidedAt ?? at) > at - RECENT_MS)
      byType.getOrInsert(votedType(proposal), []).push(proposal);
  return [...byType].flatMap(([type, proposals]) => {
    const [[error], [expiry]] = [errorRow(type, proposals, about), expiryRow(type, proposals)];
    // Votes that expire because a voter fails are one trouble, and the error says why.
    return error && expiry
      ? { ...error, text: `${error.text}, and the last ${expiredInARow(proposals).length} expired` }
      : (error ?? expiry ?? []);
  });
}

function errorRow(type: string, proposals: readonly Proposal[], about: string | undefined): Concern[] {
  const all = proposals.flatMap((proposal) =>
    proposal.status === 'open' ? voterErrors(proposal) : cachedVoterErrors(proposal),
  );
  const own = all.filter(({ voter }) => voter === about);
  const errors = own.length > 0 ? own : all;
  const [latest] = errors.sort((a, b) => b.at - a.at);
  if (latest === undefined) return [];
  const voters = [...new Set(errors.map(({ voter }) => voter))].sort();
  const votes = counted(new Set(errors.map(({ id }) => id)).size, 'vote');
  const text = `${voters.length === 1 ? 'voter' : 'voters'} ${nameList(voters)} failed in ${votes} on \`${type}\``;
  const seat = latest.seat === undefined ? '' : ` for seat ${latest.seat}`;
  const detail = truncated(`${latest.voter}${seat}: ${latest.message}`, DETAIL_MAX);
  return [{ ...link, text, detail, since: latest.at, id: latest.id }];
}

/** A decided proposal never changes, and may have thousands of ballots. */
const errorsOfDecided = new WeakMap<Proposal, VoterError[]>();

function cachedVoterErrors(proposal: Proposal): VoterError[] {
  return errorsOfDecided.getOrInsertComputed(proposal, () => voterErrors(proposal));
}

/** The latest error of each seat or voter. */
function voterErrors({ spec: { id, panel }, ballots, seatErrors = [] }: Proposal): VoterError[] {
  if (panel !== undefined)
    return seatErrors.map(({ seat, agent, message, at }) => ({ id, voter: agent, seat, message, at }));
  const abstained = [...ballots]
    .filter(([, ballot]) => isErrorBallot(ballot))
    .map(([agent, { reason, at }]) => ({ agent, message: errorIn(reason), at }));
  return [...abstained, ...seatErrors]
    .slice(-BALLOTS_MAX)
    .map(({ agent, message, at }) => ({ id, voter: agent, message, at }));
}

/** `proposals` are newest first. */
function expiredInARow(proposals: readonly Proposal[]): Proposal[] {
  const ended = proposals.filter(({ status }) => status !== 'open' && status !== 'withdrawn');
  const decided = ended.findIndex(({ status }) => status !== 'expired');
  return decided === -1 ? ended : ended.slice(0, decided);
}

function expiryRow(type: string, proposals: readonly Proposal[]): Concern[] {
  const expired = expiredInARow(proposals);
  if (expired[0] === undefined || expired.length < EXPIRED_IN_A_ROW_MIN) return [];
  const { spec, ballots, decidedAt } = expired[0];
  const empty = spec.panel?.seats.filter((seat) => !ballots.has(seat)) ?? [];
  const detail =
    empty.length === 0
      ? 'too few voters answered'
      : truncated(`no ballot from ${empty.join(', ')}`, DETAIL_MAX);
  const text = `the last ${expired.length} votes on \`${type}\` expired`;
  return [{ ...link, text, detail, since: decidedAt ?? spec.deadlineAt, id: spec.id }];
}
