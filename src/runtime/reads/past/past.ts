/** All queries about a fleet's history, answered from the ledger and its snapshots alone. */
import type { EntryView, EventHistoryView, HistoryView } from '../../../wire/views/history.ts';
import type { AsOf } from '../../../wire/views/views.ts';
import {
  deletedBy,
  namesIn,
  namesUnknown,
  lineOf,
  type Names,
  type DeletedTasks,
} from '../events/event-lines.ts';
import { Chronicle, type HistoryQuery } from './chronicle.ts';
import { look, type QueryName, type NamedQueries } from './named-queries.ts';
import { Milestones } from './milestones.ts';
import type { EventHistoryQuery } from './select-moments.ts';
import type { PastSource } from './source.ts';
import { PastStates, type PastStateOutcome, type EntryAt } from './past-states.ts';

/** A moment: after the entry at a sequence, or after the last entry at or before a time. */
export type When = { readonly at: number } | { readonly time: number };

/** Why the state at that moment is unavailable. */
export type Unseen = Exclude<PastStateOutcome, { kind: 'still' }>;
/** The result of a historical query. */
export type PastOutcome<Answer> =
  | { readonly kind: 'seen'; readonly answer: Answer; readonly asOf: AsOf }
  | Unseen;

export interface EntriesQuery {
  /** Default: the latest. */
  readonly at?: number;
  readonly limit: number;
}

export class Past {
  readonly #source: PastSource;
  readonly #pastStates: PastStates;
  readonly #chronicle: Chronicle;

  constructor(of: { readonly source: PastSource; readonly fleet: string }) {
    this.#source = of.source;
    const milestones = new Milestones();
    this.#pastStates = new PastStates({ ...of, milestones });
    this.#chronicle = new Chronicle(of.source, milestones, () => this.#pastStates.settled);
  }

  async look<L extends QueryName>(
    when: When,
    name: L,
    asked: NamedQueries[L]['asked'],
  ): Promise<PastOutcome<NamedQueries[L]['answer']>> {
    const found = await this.#pastStates.at('at' in when ? when.at : await this.#lastUpTo(when.time));
    if (found.kind !== 'still') return found;
    const { queries, state } = found.pastState;
    const { sequence, term } = state;
    const answer = await queries.cold.completed(() => look(queries, name, asked));
    return { kind: 'seen', answer, asOf: { sequence, term } };
  }

  history(query: HistoryQuery): Promise<HistoryView> {
    return this.#chronicle.history(query);
  }

  events(query: EventHistoryQuery): Promise<EventHistoryView> {
    return this.#chronicle.events(query);
  }

  /** Up to `limit` entries centred on `at`, oldest first. Near or beyond the ledger's end, the latest entries. */
  async entries({ at, limit }: EntriesQuery): Promise<readonly EntryView[] | Unseen> {
    const { first, last } = await this.#source.ends();
    if (last === 0) return [];
    const middle = Math.min(at ?? last, last);
    if (middle < first) return { kind: 'purged', oldest: first };
    const to = Math.min(last, Math.max(first, middle - Math.floor(limit / 2)) + limit - 1);
    const entries = await this.#pastStates.entries({ from: Math.max(first, to - limit + 1), to });
    const deleted = await this.#deletedIn(entries);
    const found = await this.#pastStates.at(to);
    const names = found.kind === 'still' ? namesIn(() => found.pastState.state, deleted) : namesUnknown;
    return entries.map((each) => entryView(each, names));
  }

  /** A state is costly, so this uses only the one before the first deletion. A task that was submitted later is not found. */
  async #deletedIn(entries: readonly EntryAt[]): Promise<DeletedTasks | undefined> {
    const first = entries.find(({ entry }) => entry.events.some(({ type }) => type === 'erasure.requested'));
    if (first === undefined) return undefined;
    const found = await this.#pastStates.at(first.sequence - 1);
    const events = entries.flatMap(({ entry }) => entry.events);
    return found.kind === 'still' ? deletedBy(events, found.pastState.state) : undefined;
  }

  /** The sequence of the last entry at or before `time`, or 0 if no retained entry is that old. */
  async #lastUpTo(time: number): Promise<number> {
    const { after, upTo } = await this.#chronicle.around(time);
    const entries = await this.#pastStates.entries({ from: after + 1, to: upTo });
    return entries.findLast(({ entry }) => entry.at <= time)?.sequence ?? after;
  }
}

/** One entry of the ledger, in words. */
const LINES_MAX = 100;

function entryView(written: EntryAt, names: Names): EntryView {
  const { entry, sequence } = written;
  const { at, term, leader, events } = entry;
  return {
    sequence,
    at,
    term,
    leader,
    lines: events.slice(0, LINES_MAX).map((event) => lineOf(event, written, names)),
    linesLeftOut: Math.max(0, events.length - LINES_MAX),
  };
}
