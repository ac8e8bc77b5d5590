/** The votes view: the list of votes, the selected vote, and its sidebar. */
import { useRef } from 'preact/hooks';
import { isVoterOnly } from '../../api/request.ts';
import type { Page, Proposal } from '../../api/shapes.ts';
import { useFetched } from '../../state/fetched.ts';
import { useKeys } from '../../state/keys.ts';
import { usePages } from '../../state/pages.ts';
import { go, hrefOf, route } from '../../state/route.ts';
import { overview, time } from '../../state/shown.ts';
import { votersOf } from './ballot.ts';
import { Context } from './context.tsx';
import { NewProposal } from './new-proposal.tsx';
import { Vote } from './vote.tsx';
import { ownVotersOf } from './your-ballot.tsx';
import { VoteList } from './vote-list.tsx';
import { SUBJECT_LENGTH } from './subject.ts';

const idOf = ({ proposal_id: id }: Proposal): string => id;
const path = 'consensus/proposals';

export function Votes() {
  const { id } = route.value;
  const { data, problem } = useFetched<Page<Proposal>>(path, {
    status: 'open',
    order: 'newest',
    limit: 100,
    preview: SUBJECT_LENGTH,
  });
  const past = usePages<Proposal>(path, { order: 'newest', preview: SUBJECT_LENGTH }, idOf);
  const open = data?.items ?? [];
  const decided = past.rows.filter(({ status }) => status !== 'open');
  const listed = [...open, ...decided];
  const isLoaded = (data ?? problem) !== null && past.isEmpty !== null;
  const { shown, problem: unknown } = useShown({ open, listed, isLoaded });

  const move = (by: number): void => {
    const next = listed[listed.findIndex((each) => each === shown) + by];
    if (next !== undefined) go({ id: idOf(next) }, false);
  };
  useKeys({
    j: () => move(1),
    k: () => move(-1),
    Escape: id === null ? undefined : () => go({ id: null }),
  });
  const older = past.rows.length < (past.total ?? 0) ? () => past.see(0, past.rows.length) : null;
  return (
    <div class={isVoterOnly.value ? 'sheet votes own' : 'sheet votes'}>
      <VoteList
        open={open}
        isLoaded={data !== null}
        decided={decided}
        shown={shown}
        byStatus={past.statistics?.by_status ?? {}}
        onOlder={older}
      />
      {id === 'new' ? (
        <NewProposal known={listed} />
      ) : shown === null ? (
        isLoaded && <Nothing problem={unknown ?? problem ?? past.problem} />
      ) : (
        <Vote key={idOf(shown)} proposal={shown} />
      )}
      {!isVoterOnly.value && (
        <aside>{shown !== null && <Context key={idOf(shown)} proposal={shown} decided={decided} />}</aside>
      )}
    </div>
  );
}

interface Listed {
  readonly open: readonly Proposal[];
  readonly listed: readonly Proposal[];
  readonly isLoaded: boolean;
}

/** The vote in the route, or else one that awaits the user, or another non-agent, or else the newest. The default stays when others open. */
function useShown({ open, listed, isLoaded }: Listed): {
  readonly shown: Proposal | null;
  readonly problem: string | null;
} {
  const { id } = route.value;
  const first = useRef<string | null>(null);
  if (id === null && first.current === null && isLoaded) {
    const asks =
      open.find((each) => ownVotersOf(each).length > 0) ??
      open.find((each) => votersOf(each, overview.value).length > 0);
    const [newest] = listed;
    first.current = asks?.proposal_id ?? newest?.proposal_id ?? null;
  }
  if (id !== null) first.current = null;
  const wanted = id === 'new' ? null : (id ?? first.current);
  const known = listed.find((each) => idOf(each) === wanted);
  const isElsewhere = wanted !== null && known === undefined && isLoaded;
  const { data, problem } = useFetched<Proposal>(
    isElsewhere ? `${path}/${encodeURIComponent(wanted)}` : null,
  );
  return { shown: known ?? data, problem };
}

function Nothing({ problem }: { readonly problem: string | null }) {
  const isPast = time.value === 'past';
  return (
    <article class="region">
      <h1>{problem ?? (isPast ? 'No votes had been held yet' : 'No votes yet')}</h1>
      {isVoterOnly.value && <p class="dim">A vote appears here when it asks you by name.</p>}
      {!isPast && !isVoterOnly.value && (
        <p class="dim">
          Agents, programs and people can start a vote.{' '}
          <a class="accent" href={hrefOf({ view: 'votes', id: 'new' })}>
            New proposal
          </a>
        </p>
      )}
    </article>
  );
}
