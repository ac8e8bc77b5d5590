/** The list of votes: the open ones that await the user, the other open ones, and the decided ones. */
import { proposalOutcomes } from '../../../domain/base/statuses.ts';
import { isVoterOnly } from '../../api/request.ts';
import type { Proposal } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { clock, count, countdown, plural } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { isOwnName, session } from '../../state/session.ts';
import { shownAt, time } from '../../state/shown.ts';
import { SmallTally } from './tally.tsx';
import type { Inbox } from './inbox.ts';
import { awaitedText, headingOfVote } from './subject.ts';

interface Props {
  readonly inbox: Inbox;
  readonly open: readonly Proposal[];
  readonly decided: readonly Proposal[];
  readonly shown: Proposal | null;
  /** Loads older votes. Null if all are loaded. */
  readonly onOlder: (() => void) | null;
}

export function VoteList({ inbox: { page, showMore }, open, decided, shown, onOlder }: Props) {
  const { by_status: byStatus = {}, awaiting_caller: own = 0 } = page?.statistics ?? {};
  const counts = proposalOutcomes
    .map((status) => [status, byStatus[status] ?? 0] as const)
    .filter(([, number]) => number > 0)
    .map(([status, number]) => `${count(number)} ${status}`);
  const total = page?.total ?? 0;
  const rowsOf = (proposals: readonly Proposal[]) =>
    proposals.map((each) => <Row key={each.proposal_id} proposal={each} isShown={each === shown} />);
  const others = open.filter((each) => each.awaits_caller !== true);
  const whom = (session.value?.name ?? null) === null ? 'a person' : 'you';
  return (
    <nav class="pick" aria-label="Votes">
      <header>
        <h2>
          {own === 0 ? 'Open' : `Waiting for ${whom}`}{' '}
          {total > 1 && <small>{plural(own === 0 ? total : own, 'vote')}, by deadline</small>}
        </h2>
        {time.value !== 'past' && !isVoterOnly.value && (
          <a href={hrefOf({ view: 'votes', id: 'new' })}>New proposal</a>
        )}
      </header>
      {open.length === 0 && <Nothing isKnown={page !== null}>No open votes</Nothing>}
      {rowsOf(open.filter((each) => each.awaits_caller === true))}
      {own > 0 && others.length > 0 && (
        <h2>
          Waiting for others <small>{plural(total - own, 'vote')}, by deadline</small>
        </h2>
      )}
      {rowsOf(others)}
      {showMore !== null && (
        <button class="button" onClick={showMore}>
          Show more ({count(total - open.length)} left)
        </button>
      )}
      {decided.length > 0 && (
        <h2>
          Decided <small>{counts.join(', ')}</small>
        </h2>
      )}
      {rowsOf(decided)}
      {onOlder !== null && (
        <button class="button" onClick={onOlder}>
          Load older votes
        </button>
      )}
    </nav>
  );
}

function Row({ proposal, isShown }: { readonly proposal: Proposal; readonly isShown: boolean }) {
  const { proposal_id: id, status } = proposal;
  const { glyph, tone } = markOf(status);
  const { title, subject } = headingOfVote(proposal);
  return (
    <a href={hrefOf({ view: 'votes', id })} aria-current={isShown ? 'true' : undefined}>
      <Icon of={glyph} tone={tone} />
      <span class="asked">
        {title}
        {subject !== '' && <small class="subject">{subject}</small>}
      </span>
      <small class="awaited">
        {status === 'open'
          ? `awaits ${awaitedText(proposal, proposal.people?.names.find(isOwnName) ?? session.value?.name ?? null)}`
          : status === 'expired' && awaitedText(proposal, null) !== ''
            ? `expired: no ballot from ${awaitedText(proposal, null)}`
            : outcomeText(proposal)}
      </small>
      <time>{status === 'open' ? leftText(proposal) : openedText(proposal)}</time>
      {proposal.ballots.length + (proposal.people?.ballots.length ?? 0) > 0 && (
        <SmallTally proposal={proposal} />
      )}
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

/** Decided votes are listed in the order in which they were opened, so a list shows that time. */
export function openedText({ opened_at: at }: Proposal): string {
  return `opened ${clock(at, shownAt.value)}`;
}

/** `56 min left`, or the deadline if the page is not live. */
function leftText({ deadline_at: deadline }: Proposal): string {
  return time.value === 'live'
    ? `${countdown(deadline - shownAt.value)} left`
    : `until ${clock(deadline, shownAt.value)}`;
}
