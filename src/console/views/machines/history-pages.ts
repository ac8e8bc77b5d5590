/** Reads an instance's history. Its entries never change, so each is read once. */
import { useMemo } from 'preact/hooks';
import { OUTLINE_PREVIEW_LENGTH } from '../../../domain/workflows/workflow-outline.ts';
import { read, type Query } from '../../api/request.ts';
import type { InstanceHistory } from '../../api/shapes.ts';
import { useFetched, type Fetched } from '../../state/fetched.ts';
import { useLast } from './last.ts';

export const HISTORY_PAGE = 500;

/** The history has no past: a view of the past leaves out its later entries. */
export function readHistory(path: string, query: Query, abort: AbortSignal): Promise<InstanceHistory> {
  return read<InstanceHistory>(path, { ...query, at: null }, abort);
}

/** The latest entries, newest first: at least `length` of them up to the time `until`, if that many are kept. With `transitions`, only those. */
export function useHistory(
  id: string | null,
  length: number,
  until: number | null,
  transitions = false,
): Fetched<InstanceHistory> {
  const known = useMemo(() => ({ history: null as InstanceHistory | null }), [id, transitions]);
  const reader = async (path: string, _: Query, abort: AbortSignal): Promise<InstanceHistory> => {
    const page = (query: Query) =>
      readHistory(
        path,
        {
          limit: HISTORY_PAGE,
          preview: OUTLINE_PREVIEW_LENGTH,
          ...(transitions && { transitions }),
          ...query,
        },
        abort,
      );
    const before = known.history;
    const news = before === null ? null : await page({ order: 'oldest', cursor: before.total });
    let history =
      before === null || news?.next_cursor !== null
        ? await page({})
        : news.total === before.total
          ? before
          : {
              ...news,
              entries: [...news.entries.toReversed(), ...before.entries],
              next_cursor: before.next_cursor,
            };
    const isShort = (): boolean =>
      history.entries.filter(({ at }) => at <= (until ?? Infinity)).length < length;
    while (history.next_cursor !== null && isShort()) {
      const { entries, next_cursor: next } = await page({ cursor: history.next_cursor });
      history = { ...history, entries: [...history.entries, ...entries], next_cursor: next };
    }
    return (known.history = history);
  };
  const path = id === null ? null : `tasks/${encodeURIComponent(id)}/history`;
  const { data, problem } = useFetched<InstanceHistory>(path, { length, until, transitions }, { reader });
  const last = useLast(data && { id, transitions, data });
  return { data: last?.id === id && last.transitions === transitions ? last.data : null, problem };
}
