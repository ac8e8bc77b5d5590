/** Pages of runs that are sorted by name, state or time in state. They have the search limits of `page.ts`. */
import {
  SEARCHED_CHARACTERS_MAX,
  SEARCHED_IN_VAIN_MAX,
  SEARCHED_MAX,
  type Found,
  type Slice,
} from './page.ts';
import type { RunKey } from '../indexes/run-index.ts';

export type SortedSlice = Omit<Slice, 'after'> & { readonly after?: RunKey };

export interface SortedSource {
  readonly from: (after: RunKey | undefined) => Iterable<RunKey>;
  /** An upper bound of the number of matches. */
  readonly candidates: number;
  readonly fits: (ordinal: number) => boolean;
  /** The characters that `fits` reads. */
  readonly costOf: (ordinal: number) => number;
  /** `from` may lack runs that follow this one of its keys, so a page ends there. */
  readonly end?: RunKey | undefined;
}

/** A run's key in a cursor. `runKeyIn` parses it. */
export function keyOfRun({ text, since, ordinal }: RunKey): string {
  return Buffer.from(JSON.stringify([text, since, ordinal])).toString('base64url');
}

/** Returns null for a malformed key. */
export function runKeyIn(key: string): RunKey | null {
  try {
    const [text, since, ordinal] = JSON.parse(Buffer.from(key, 'base64url').toString()) as unknown[];
    const isKey = typeof text === 'string' && typeof since === 'number' && typeof ordinal === 'number';
    return isKey ? { text, since, ordinal } : null;
  } catch {
    return null;
  }
}

export function sortedPage(
  source: SortedSource,
  { skip, take, after }: SortedSlice,
  total = totalOf(source),
): Found<RunKey> {
  const { fitting, stoppedAt } = searched(source, after, { skip, wanted: skip + take + 1 });
  const items = fitting.slice(skip, skip + take);
  const last = fitting.length > skip + take ? items.at(-1) : stoppedAt;
  const next =
    last === undefined ? null : { after: keyOfRun(last), skip: Math.max(0, skip - fitting.length) };
  return { items, total, next };
}

/** Null if there are too many runs to count. */
export function totalOf(source: SortedSource): number | null {
  if (source.candidates > SEARCHED_MAX) return null;
  const { fitting, stoppedAt } = searched(source, undefined, { skip: Infinity, wanted: source.candidates });
  return stoppedAt === undefined ? fitting.length : null;
}

/** `stoppedAt`: the last run that was examined, if a limit ended the search. */
function searched(
  { from, fits, costOf, end }: SortedSource,
  after: RunKey | undefined,
  { skip, wanted }: { readonly skip: number; readonly wanted: number },
): { readonly fitting: readonly RunKey[]; readonly stoppedAt?: RunKey } {
  const fitting: RunKey[] = [];
  let [count, cost] = [0, 0];
  for (const key of from(after)) {
    count += 1;
    cost += costOf(key.ordinal);
    if (fits(key.ordinal) && fitting.push(key) >= wanted) break;
    const countMax = fitting.length > skip ? SEARCHED_MAX : SEARCHED_IN_VAIN_MAX;
    if (count >= countMax || cost >= SEARCHED_CHARACTERS_MAX || key === end)
      return { fitting, stoppedAt: key };
  }
  return { fitting };
}
