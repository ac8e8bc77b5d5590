/** The progress of the current election, from candidates' messages. The ledger records nothing until it is over. */
import type { FleetState } from '../../../domain/base/state.ts';
import type { LineView } from '../../../wire/views/history.ts';
import type { ElectionNews } from '../election-watch.ts';
import type { LeaderPart } from './leader.ts';
import type { StoryView } from './news.ts';

/** News of an election, and the ledger time at which it was heard. */
export interface ReceivedNews {
  readonly news: ElectionNews;
  readonly at: number;
}

/** Null if the fleet has never had a leader and there is no candidate. */
export function electionPart(
  { term, handover, sequence }: Pick<FleetState, 'term' | 'handover' | 'sequence'>,
  leader: LeaderPart,
  heard: readonly ReceivedNews[],
): StoryView | null {
  const about = { kind: 'term', id: String(term + 1) } as const;
  const rest = { sequence, tone: 'plain', detail: null, about } as const;
  const steps = heard.map(({ news, at }): LineView => ({ ...rest, at, kind: news.kind, text: textOf(news) }));
  if (leader !== null) {
    const text = handover === null ? `${leader.id} stopped responding` : `${leader.id} handed over`;
    steps.unshift({ ...rest, at: leader.since, kind: 'leader.lost', tone: 'bad', text });
  }
  const last = steps.at(-1);
  return last === undefined ? null : { ...last, text: 'Election in progress', steps };
}

function textOf(news: ElectionNews): string {
  return news.kind === 'election.started'
    ? `${news.agent} is a candidate for term ${news.term}`
    : `no winner for term ${news.term}`;
}
