/** What the votes among the events were about. A line has none of a vote's data, since that would outlast the deletion of its task. */
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { SUBJECT_LENGTH } from '../../../domain/votes/vote-title.ts';
import type { Line, Page, Proposal } from '../../api/shapes.ts';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { headingOfVote } from '../votes/subject.ts';

/** For an older vote, only the event's panel shows its data. */
const VOTES_READ = 200;

/** By the vote's id. */
const subjects = signal<ReadonlyMap<string, string>>(new Map());

export function voteIn(line: Line | null): string | null {
  return line?.about?.kind === 'proposal' ? line.about.id : null;
}

/** Call once for the list. */
export function useVoteSubjects(hasVotes: boolean): void {
  const query = { order: 'newest', limit: VOTES_READ, preview: SUBJECT_LENGTH };
  const path = hasVotes ? 'consensus/proposals' : null;
  const { data } = useFetched<Page<Proposal>>(path, query, { pauseMs: SLOW_PAUSE_MS });
  useEffect(() => {
    subjects.value = new Map(data?.items.map((each) => [each.proposal_id, subjectOf(each)]));
  }, [data]);
}

/** The line has the description already. */
function subjectOf(proposal: Proposal): string {
  const { title, subject } = headingOfVote(proposal);
  return title === proposal.description ? subject : title;
}

export function LineDetail({ line }: { readonly line: Line }) {
  const vote = line.kind.startsWith('proposal.') ? voteIn(line) : null;
  const subject = vote === null ? '' : (subjects.value.get(vote) ?? '');
  return <>{[subject, line.detail ?? ''].filter((part) => part !== '').join('; ')}</>;
}
