/** The list of votes: open ones first, then decided ones. */
import { proposalOutcomes } from '../../../domain/base/statuses.ts';
import { isVoterOnly } from '../../api/request.ts';
import type { Proposal } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { clock, count, countdown } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt, time } from '../../state/shown.ts';
import { SmallTally } from './tally.tsx';
import { subjectOf, titleOf } from './subject.ts';

interface Props {
  readonly open: readonly Proposal[];
  /** Whether the open votes have loaded. */
  readonly isLoaded: boolean;
  readonly decided: readonly Proposal[];
  readonly shown: Proposal | null;
  readonly byStatus: Readonly<Record<string, number>>;
  /** Loads older votes. Null if all are loaded. */
  readonly onOlder: (() => void) | null;
}

export function VoteList({ open, isLoaded, decided, shown, byStatus, onOlder }: Props) {
  const counts = proposalOutcomes
    .map((status) => [status, byStatus[status] ?? 0] as const)
    .filter(([, number]) => number > 0)
    .map(([status, number]) => `${count(number)} ${status}`);
  return (
    <nav class="pick" aria-label="Votes">
      <header>
        <h2>Open</h2>
        {time.value !== 'past' && !isVoterOnly.value && (
          <a href={hrefOf({ view: 'votes', id: 'new' })}>New proposal</a>
        )}
      </header>
      {open.length === 0 && <Nothing isKnown={isLoaded}>No open votes</Nothing>}
      {open.map((proposal) => (
        <Row key={proposal.proposal_id} proposal={proposal} isShown={proposal === shown} />
      ))}
      {decided.length > 0 && (
        <h2>
          Decided <small>{counts.join(', ')}</small>
        </h2>
      )}
      {decided.map((proposal) => (
        <Row key={proposal.proposal_id} proposal={proposal} isShown={proposal === shown} />
      ))}
      {onOlder !== null && (
        <button class="button" onClick={onOlder}>
          Load older votes
        </button>
      )}
    </nav>
  );
}

function Row({ proposal, isShown }: { readonly proposal: Proposal; readonly isShown: boolean }) {
  const { proposal_id: id, status, decided_at: at } = proposal;
  const { glyph, tone } = markOf(status);
  return (
    <a href={hrefOf({ view: 'votes', id })} aria-current={isShown ? 'true' : undefined}>
      <Icon of={glyph} tone={tone} />
      <span>
        {titleOf(proposal)}
        <small class="subject">{subjectOf(proposal)}</small>
        {status !== 'open' && <small>{outcomeText(proposal)}</small>}
      </span>
      <time>{at === null ? leftText(proposal) : clock(at, shownAt.value)}</time>
      <SmallTally proposal={proposal} />
    </a>
  );
}

const marks: Readonly<Record<Proposal['status'], { readonly glyph: Glyph; readonly tone: string }>> = {
  open: { glyph: 'ballot', tone: 'accent' },
  approved: { glyph: 'approve', tone: 'dim' },
  rejected: { glyph: 'reject', tone: 'bad' },
  expired: { glyph: 'scheduled', tone: 'dim' },
  withdrawn: { glyph: 'cancelled', tone: 'dim' },
};

export function markOf(status: Proposal['status']): { readonly glyph: Glyph; readonly tone: string } {
  return marks[status];
}

export function outcomeText({ status, choice }: Pick<Proposal, 'status' | 'choice'>): string {
  return choice === undefined ? status : `${status}: ${choice}`;
}

/** `1:48 left`, or the deadline if the page is not live. */
function leftText({ deadline_at: deadline }: Proposal): string {
  return time.value === 'live'
    ? `${countdown(deadline - shownAt.value)} left`
    : `until ${clock(deadline, shownAt.value)}`;
}
