/** Selects from the index of events: a page of those that match a filter, or a summary for a time axis. */
import { fitsKind } from '../../../wire/views/event-kinds.ts';
import type { EventHistoryView, LineView } from '../../../wire/views/history.ts';
import { EVENTS } from '../../../wire/views/history-query.ts';
import { landmarkRank } from '../../../wire/views/landmarks.ts';
import { inLedgerOrder, type Moment } from './moments.ts';

export interface EventHistoryQuery {
  /** Patterns such as `leader.*`. Default: all. */
  readonly kinds?: readonly string[] | undefined;
  /** Only warnings and failures. */
  readonly attention?: boolean | undefined;
  readonly search?: string | undefined;
  /** Ledger time, inclusive. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** The last entry to consider. */
  readonly at?: number | undefined;
  /** Only rows before the one with this id. */
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
}

/** The latest matches, oldest first. */
export function pageOfMoments(
  moments: readonly Moment[],
  query: EventHistoryQuery,
): Pick<EventHistoryView, 'items' | 'total' | 'nextCursor'> {
  const { cursor, limit = EVENTS } = query;
  const matching = moments.filter(matcherOf(query)).sort(inLedgerOrder);
  const [sequence = Infinity, index = 0] = cursor?.split('.').map(Number) ?? [];
  const earlier = matching.filter((each) => (each.line.sequence - sequence || each.index - index) < 0);
  const items = earlier
    .slice(-limit)
    .map(({ line, index: own, count }) => ({ id: `${line.sequence}.${own}`, count, line }));
  return {
    items,
    total: matching.length,
    nextCursor: earlier.length > limit ? (items[0]?.id ?? null) : null,
  };
}

function matcherOf(query: EventHistoryQuery): (moment: Moment) => boolean {
  const { kinds = [], attention = false, since = -Infinity, until = Infinity, at = Infinity } = query;
  const search = query.search?.toLowerCase() ?? '';
  const byKind = new Map<string, boolean>();
  const isWanted = (kind: string): boolean =>
    byKind.getOrInsertComputed(kind, () => kinds.length === 0 || kinds.some((each) => fitsKind(each, kind)));
  return ({ line }) =>
    line.at >= since &&
    line.at <= until &&
    line.sequence <= at &&
    isWanted(line.kind) &&
    (!attention || line.tone === 'bad' || line.tone === 'warn') &&
    (search === '' ||
      `${line.text} ${line.detail ?? ''} ${line.kind} ${line.about?.id ?? ''}`
        .toLowerCase()
        .includes(search));
}

const SHOWN_MAX = 200;
/** If there are too many lines, each kind keeps one in each of this many parts of the range. */
const PARTS = 100;

/** Oldest first. If there are too many, landmarks come first, and the kinds take turns, each with its newest. */
export function summaryOfMoments(
  moments: readonly Moment[],
  { from, to }: { readonly from: number; readonly to: number },
): LineView[] {
  const within = moments
    .filter(({ line }) => line.at >= from && line.at < to && isOnAxis(line))
    .sort(inLedgerOrder);
  if (within.length <= SHOWN_MAX) return within.map(({ line }) => line);
  const partsByKind = new Map<string, Set<number>>();
  const ranked = within.toReversed().flatMap((moment) => {
    const parts = partsByKind.getOrInsertComputed(moment.line.kind, () => new Set<number>());
    const part = Math.floor(((moment.line.at - from) / (to - from)) * PARTS);
    if (parts.has(part)) return [];
    parts.add(part);
    return { moment, turn: parts.size + (landmarkRank(moment.line) > 0 ? 0 : PARTS) };
  });
  return ranked
    .sort((a, b) => a.turn - b.turn)
    .slice(0, SHOWN_MAX)
    .map(({ moment }) => moment)
    .sort(inLedgerOrder)
    .map(({ line }) => line);
}

function isOnAxis({ tone, kind }: LineView): boolean {
  return tone !== 'plain' && !kind.startsWith('task.attempt');
}
