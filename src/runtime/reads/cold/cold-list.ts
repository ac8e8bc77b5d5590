/** The cold part of one page of tasks. It joins the catalog's search, and reads the rows that the page needs. Use it in `cold.complete`. */
import type { Task } from '../../../domain/base/state.ts';
import { taskContains } from '../../../domain/tasks/text-search.ts';
import { present } from '../../../lib/assert.ts';
import { UnreadRow, type KeptTasks } from '../../values/kept-tasks.ts';
import type { CatalogFilter } from '../indexes/catalog-filter.ts';
import { byKey, type RunKey, type RunSort } from '../indexes/run-index.ts';
import { positionsIn, SEARCHED_CHARACTERS_MAX, SEARCHED_MAX, type Found } from '../paging/page.ts';
import { sortedPage, totalOf, type SortedSlice, type SortedSource } from '../paging/sorted-page.ts';
import type { ColdMatches, ColdSearch } from './cold-matches.ts';

type Tests = Pick<SortedSource, 'fits' | 'costOf'>;

/** Rows whose payloads one page may search. */
const SEARCHED_ROWS_MAX = 1_000;

export function sortedSearchOf(filter: CatalogFilter, sort: RunSort, slice: SortedSlice): ColdSearch {
  const { order, after, skip, take } = slice;
  const size = Math.min(SEARCHED_MAX, skip + take + 1);
  return {
    filter: sort === 'name' ? { ...filter, isNamed: true } : filter,
    window: { sort, step: order === 'oldest' ? 1 : -1, after, size },
  };
}

export class ColdList {
  readonly matches: ColdMatches;
  readonly #search: string;
  readonly #kept: KeptTasks;
  readonly #withPayload: (task: Task) => Task;
  /** A search has passed a row that is yet to be read. */
  #hasMissed = false;

  constructor(
    matches: ColdMatches,
    { search = '' }: CatalogFilter,
    kept: KeptTasks,
    withPayload: (task: Task) => Task,
  ) {
    this.matches = matches;
    this.#search = search;
    this.#kept = kept;
    this.#withPayload = withPayload;
  }

  /** Adds the cold matches to a total of those in memory. Null if that needs too many rows. */
  totalWith(inMemory: number | null): number | null {
    const { ordinals, unsure } = this.matches;
    if (inMemory === null || unsure.count > SEARCHED_ROWS_MAX) return null;
    const lacking = [...positionsIn([unsure])].filter((ordinal) => !this.#hasText(ordinal));
    return inMemory + ordinals.count - lacking.length;
  }

  /** Extends the tests of tasks in memory to the cold matches. */
  testsWith(own: Tests): Tests {
    const { ordinals, unsure } = this.matches;
    return {
      fits: (ordinal) =>
        ordinals.has(ordinal) ? !unsure.has(ordinal) || this.#hasText(ordinal) : own.fits(ordinal),
      costOf: (ordinal) => {
        if (!ordinals.has(ordinal)) return own.costOf(ordinal);
        return unsure.has(ordinal) ? SEARCHED_CHARACTERS_MAX / SEARCHED_ROWS_MAX : 0;
      },
    };
  }

  /** The matches must be those of `sortedSearchOf` for this slice. */
  sortedPageWith(own: SortedSource, slice: SortedSlice): Found<RunKey> {
    const { ordinals, leading } = this.matches;
    const [keys, step] = [present(leading, 'the leading runs').keys(), slice.order === 'oldest' ? 1 : -1];
    const source = {
      ...this.testsWith(own),
      candidates: own.candidates + ordinals.count,
      from: (after: RunKey | undefined) => merged(own.from(after), keys, step),
      end: leading?.isCut === true ? keys.at(-1) : undefined,
    };
    return sortedPage(source, slice, this.totalWith(totalOf(own)));
  }

  /** The cold tasks among the items of the page, by ordinal. Every page ends with this. */
  tasksAmong(items: readonly Pick<Task, 'ordinal'>[]): Map<number, Task> {
    if (this.#hasMissed) throw new UnreadRow();
    const cold = items.filter(({ ordinal }) => this.matches.ordinals.has(ordinal));
    return new Map(this.#kept.together(cold, ({ ordinal }) => [ordinal, this.#taskAt(ordinal)]));
  }

  #taskAt(ordinal: number): Task {
    return present(this.#kept.exact(this.matches.idOf(ordinal)), 'the row of a cold task');
  }

  /** The search goes on after a row that is unread, so that all which it needs are read in one round. */
  #hasText(ordinal: number): boolean {
    try {
      return taskContains(this.#withPayload(this.#taskAt(ordinal)), this.#search);
    } catch (error) {
      if (!(error instanceof UnreadRow)) throw error;
      this.#hasMissed = true;
      return false;
    }
  }
}

function* merged(own: Iterable<RunKey>, cold: readonly RunKey[], step: number): Iterable<RunKey> {
  let next = 0;
  for (const key of own) {
    for (; next < cold.length && step * byKey(cold[next] as RunKey, key) < 0; next += 1)
      yield cold[next] as RunKey;
    yield key;
  }
  yield* cold.slice(next);
}
