/** Fetches ledger entries as text. Entries are immutable, so a range is fetched again only while it is incomplete. */
import { useEffect, useState } from 'preact/hooks';
import { read } from '../api/request.ts';
import type { Entry } from '../api/shapes.ts';

const none: readonly Entry[] = [];
/** Number of refetches for a range that reaches past the end of the ledger. */
const AGAIN = 5;
const PAUSE_MS = 2_000;

/** `limit` entries centred on `at`, oldest first. Empty while loading, or if `at` is null. */
export function useEntries(at: number | null, limit: number): readonly Entry[] {
  const [entries, setEntries] = useState(none);
  useEffect(() => {
    setEntries(none);
    if (at === null) return undefined;
    const ended = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ask = async (again: number): Promise<void> => {
      const page = await read<{ readonly items: readonly Entry[] }>('entries', { at, limit }, ended.signal);
      setEntries(page.items);
      const isFull = (page.items.at(-1)?.sequence ?? 0) >= at + Math.floor(limit / 2) - 1;
      if (!isFull && again > 0) timer = setTimeout(() => look(again - 1), PAUSE_MS);
    };
    // Ignore errors: the view is still correct without the entries.
    const look = (again: number): void => void ask(again).catch(() => undefined);
    look(AGAIN);
    return () => {
      clearTimeout(timer);
      ended.abort();
    };
  }, [at, limit]);
  return entries;
}
