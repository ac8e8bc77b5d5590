/** Searches earlier events on the server, which finds them behind any number of routine ones. */
import { useMemo } from 'preact/hooks';
import { parseLocalTime } from '../../../lib/parse/local-time.ts';
import type { Parsed } from '../../../lib/parse/parsed.ts';
import { rangeAround } from '../../../wire/views/landmarks.ts';
import type { EventHistory } from '../../api/shapes.ts';
import { zone } from '../../parts/wording.ts';
import { useFetched, type Fetched } from '../../state/fetched.ts';
import { ledgerNow } from '../../state/live.ts';
import type { Wanted } from './rows.ts';

const ROWS = 500;
const SEARCH_MAX = 255;

/** By the value of a chip. */
const patterns: Readonly<Record<string, string>> = {
  incident: 'leader.*,agent.died,agent.removed,broker.*,work.*,version.*,fleet.*',
  task: 'task.*',
  agent: 'agent.*',
  leader: 'leader.*',
  vote: 'proposal.*,ballot.*',
};

export interface Searched extends Fetched<EventHistory> {
  /** False while the filter selects just the live list. */
  readonly isActive: boolean;
  /** Whether the filter also selects routine task events, which only the live list has. */
  readonly hasRoutine: boolean;
  /** The typed time, or null if there is none. */
  readonly time: Parsed<number> | null;
}

export function useSearched({ kind, text }: Wanted, around: string): Searched {
  const time = useMemo(
    () => (around.trim() === '' ? null : parseLocalTime(around, { now: ledgerNow.peek(), zone })),
    [around],
  );
  const range = time?.ok === true ? rangeAround(Math.round(time.value)) : null;
  const hasRoutine = range === null && (kind === '' || kind === 'task');
  const isActive = !hasRoutine || text !== '';
  const fetched = useFetched<EventHistory>(isActive ? 'history/events' : null, {
    kinds: patterns[kind] ?? null,
    attention: kind === 'needy' ? 'true' : null,
    search: text === '' ? null : text.slice(0, SEARCH_MAX),
    since: range === null ? null : new Date(range.since).toISOString(),
    until: range === null ? null : new Date(range.until).toISOString(),
    limit: ROWS,
  });
  return { ...fetched, isActive, hasRoutine, time };
}
