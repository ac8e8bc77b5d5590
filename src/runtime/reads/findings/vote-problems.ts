/** Finds voters that throw, and votes that keep expiring or are about to, by proposal type. */
import type { Proposal } from '../../../domain/base/proposal.ts';
import { errorIn, isErrorBallot } from '../../../migrations/error-ballots.ts';
import { isRecord } from '../../../domain/base/fields.ts';
import { nameList } from '../../../domain/base/work-problems.ts';
import { APPROVAL_TYPE, headingOf } from '../../../domain/votes/vote-title.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { HOUR_MS } from '../../../lib/duration.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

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
/** A vote needs attention in the last quarter of its time, or the last hour. */
const EXPIRING_SHARE = 0.25;
/** A vote of agents takes seconds, and no person can help it. */
const VOTE_MS_MIN = 60_000;

/** The approvals of all task types share one default type, which says nothing. They go by the type of their task. */
function votedType({ spec: { type, task, data } }: Proposal): string {
  const isDefault = type === APPROVAL_TYPE && task !== null;
  return isDefault && isRecord(data) && typeof data['type'] === 'string' ? data['type'] : type;
}

/** If `about` is a voter that has failed, its rows have only its own errors. */
export function voteProblems({ catalog, at, about }: WorkSight): Occurrence[] {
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

function errorRow(type: string, proposals: readonly Proposal[], about: string | undefined): Occurrence[] {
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
  return [{ subject: type, names: voters, text, detail, since: latest.at, id: latest.id }];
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

function expiryRow(type: string, proposals: readonly Proposal[]): Occurrence[] {
  const expired = expiredInARow(proposals);
  if (expired[0] === undefined || expired.length < EXPIRED_IN_A_ROW_MIN) return [];
  const { spec, ballots, decidedAt } = expired[0];
  const empty = spec.panel?.seats.filter((seat) => !ballots.has(seat)) ?? [];
  const detail =
    empty.length === 0
      ? 'too few voters answered'
      : truncated(`no ballot from ${empty.join(', ')}`, DETAIL_MAX);
  const text = `the last ${expired.length} votes on \`${type}\` expired`;
  return [{ subject: type, text, detail, since: decidedAt ?? spec.deadlineAt, id: spec.id }];
}

/** One finding for each type. It shows the vote that expires first, and the hours within which all of them do. */
export function expiringVotes({ proposals, at }: WorkSight): Occurrence[] {
  const byType = new Map<string, { readonly first: Proposal; count: number; lastAt: number }>();
  for (const proposal of proposals) {
    const { deadlineAt } = proposal.spec;
    const ms = deadlineAt - proposal.openedAt;
    if (ms < VOTE_MS_MIN || deadlineAt - at > Math.max(HOUR_MS, EXPIRING_SHARE * ms)) continue;
    const group = byType.getOrInsertComputed(votedType(proposal), () => ({
      first: proposal,
      count: 0,
      lastAt: 0,
    }));
    group.count += 1;
    group.lastAt = deadlineAt;
  }
  return Array.from(byType.values(), ({ first, count, lastAt }) => {
    const { id, type, description, data, task, deadlineAt } = first.spec;
    const row = { subject: votedType(first), until: deadlineAt };
    const within = `within ${counted(Math.max(1, Math.ceil((lastAt - at) / HOUR_MS)), 'hour')}`;
    if (count > 1) return { ...row, text: `${count} votes on \`${row.subject}\` expire ${within}` };
    const isWritten = description !== '' && task === null;
    const json = isWritten ? '' : JSON.stringify(data ?? null);
    const detail = truncated(
      headingOf({ type, description, json, isApproval: task !== null }).title,
      DETAIL_MAX,
    );
    return { ...row, text: `a vote expires ${within}`, detail, id };
  });
}
