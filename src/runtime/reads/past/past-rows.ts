/**
 * Finds the tasks that were cold rows in a past state. The blocks of that state may be gone, but a row never changes. So such a task is
 * the row in its next recall, or else its present row. Only a list loads the columns of all rows (`past-blocks.ts`).
 */
import { answerTo, type Coroutine } from '../../../coroutine.ts';
import { answersToId } from '../../../domain/archive/addresses.ts';
import { isCold } from '../../../domain/base/cold-tasks.ts';
import { problem, problemOf, type Problem } from '../../../domain/base/errors.ts';
import { chainOf } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { RunArchive, RunFinding, RunLookup } from '../../values/kept-tasks.ts';
import type { ColdMatches, ColdSearch, PastColumns } from '../cold/cold-matches.ts';
import { PastBlocks } from './past-blocks.ts';
import { recallsIn } from './recalled-rows.ts';
import type { PastSource } from './source.ts';

/** Above this, lists leave the cold tasks out. Their columns take about 100 bytes each, and recalled rows more. */
const LISTED_MAX = 1_000_000;

const notFound = problem(
  'LIMIT_REACHED',
  'the task was cold then, and its row cannot be found now; retry later',
);

/** Archived runs and names count as absent. */
export class PastRows implements RunArchive, PastColumns {
  readonly #state: FleetState;
  readonly #source: PastSource;
  readonly #latest: () => Promise<FleetState>;
  #blocks: PastBlocks | null = null;
  #loading: Promise<Problem | null> | null = null;

  constructor(state: FleetState, source: PastSource, latest: () => Promise<FleetState>) {
    this.#state = state;
    this.#source = source;
    this.#latest = latest;
  }

  get isListed(): boolean {
    return this.#state.coldTasks <= LISTED_MAX;
  }

  matchesOf(search: ColdSearch): ColdMatches | undefined {
    return this.#sound?.matchesOf(search);
  }

  *load(): Coroutine<Problem | null> {
    const loading = (this.#loading ??= this.#load());
    return yield* answerTo<Problem | null>((done) => void loading.then(done));
  }

  peek(lookup: RunLookup): ReturnType<RunArchive['peek']> {
    return this.#wasCold(lookup) ? (this.#sound?.archive.peek(lookup) ?? 'unread') : 'absent';
  }

  *find(lookups: readonly RunLookup[]): Coroutine<readonly RunFinding[]> {
    const [blocks, [first]] = [this.#sound, lookups];
    if (blocks !== undefined) return yield* blocks.archive.find(lookups);
    if (first === undefined || !this.#wasCold(first)) return ['absent'];
    return [yield* answerTo<RunFinding>((done) => void this.#rowOf(first.id).catch(problemOf).then(done))];
  }

  get #sound(): PastBlocks | undefined {
    return this.#blocks?.isSound === true ? this.#blocks : undefined;
  }

  #wasCold(lookup: RunLookup): lookup is { readonly id: string } {
    return 'id' in lookup && isCold(this.#state, lookup.id);
  }

  async #load(): Promise<Problem | null> {
    try {
      this.#blocks = await PastBlocks.of(this.#state, this.#source, this.#latest);
      return null;
    } catch (error) {
      return problemOf(error);
    } finally {
      this.#loading = null;
    }
  }

  async #rowOf(id: string): Promise<RunFinding> {
    // This comes first, so that the entries include each recall before the present row.
    const present = (await this.#source.coldRow?.(id)) ?? null;
    const { last } = await this.#source.ends();
    for await (const row of recallsIn(this.#source, { from: this.#state.sequence + 1, to: last }))
      if (chainOf(row.id) === chainOf(id)) return row;
    return present !== null && answersToId(present, id) ? present : notFound;
  }
}
