/**
 * Which tasks are cold rows of the archive. Such a task is open, but not in `state.tasks`, so code that took its absence for an end would
 * repeat or lose work. A lookup of its id therefore throws in decisions and in `apply`. Queries get undefined, and read the row.
 */
import { chainOf, parseTaskId, type TaskId } from './ids.ts';
import type { Tasks } from './task-store.ts';

/** A part of the bitmap of cold chains. It has at least one bit set. Replaced, never changed in place. */
export interface ChainChunk {
  readonly index: number;
  readonly words: readonly number[];
}

export interface ColdChains {
  readonly genesis: string;
  readonly coldChains: Map<number, ChainChunk>;
}

/** Words of this size are small integers in V8. */
const WORD_BITS = 30;
const CHUNK_WORDS = 8;
const CHUNK_BITS = WORD_BITS * CHUNK_WORDS;
const noWords: readonly number[] = Array.from({ length: CHUNK_WORDS }, () => 0);

/** Whether the id belongs to the chain of a cold row. */
export function isCold({ coldChains, genesis }: ColdChains, id: string): boolean {
  if (coldChains.size === 0) return false;
  const chain = chainOf(id);
  const word = coldChains.get(Math.floor(chain / CHUNK_BITS))?.words[wordOf(chain)] ?? 0;
  return (word & bitOf(chain)) !== 0 && parseTaskId(id, genesis) !== null;
}

export function setColdChain({ coldChains }: ColdChains, chain: number, isSet: boolean): void {
  const index = Math.floor(chain / CHUNK_BITS);
  const before = coldChains.get(index)?.words ?? noWords;
  const word = before[wordOf(chain)] ?? 0;
  const words = before.with(wordOf(chain), isSet ? word | bitOf(chain) : word & ~bitOf(chain));
  if (words.some((each) => each !== 0)) coldChains.set(index, { index, words });
  else coldChains.delete(index);
}

export function* coldChainsOf({ coldChains }: ColdChains): Generator<number> {
  for (const { index, words } of coldChains.values())
    for (let chain = index * CHUNK_BITS; chain < (index + 1) * CHUNK_BITS; chain += 1)
      if (((words[wordOf(chain)] ?? 0) & bitOf(chain)) !== 0) yield chain;
}

function wordOf(chain: number): number {
  return Math.floor((chain % CHUNK_BITS) / WORD_BITS);
}

function bitOf(chain: number): number {
  return 1 << (chain % WORD_BITS);
}

/** For a caller to which a cold task and a dropped one are the same. A cold task has no open attempt or request, and no child in memory. */
export function taskInMemory<Task>(
  state: ColdChains & { readonly tasks: Tasks<Task> },
  id: TaskId,
): Task | undefined {
  return isCold(state, id) ? unguarded(state.tasks, 'get', id) : state.tasks.get(id);
}

/** `taskInMemory` for reading only: see `Tasks.peek`. */
export function peekInMemory<Task>(
  state: ColdChains & { readonly tasks: Tasks<Task> },
  id: TaskId,
): Task | undefined {
  return isCold(state, id) ? unguarded(state.tasks, 'peek', id) : state.tasks.peek(id);
}

/** An earlier task of a cold chain may be in memory. */
function unguarded<Task>(tasks: Tasks<Task>, method: 'get' | 'peek', id: TaskId): Task | undefined {
  return guardingColdTasks(null, () => tasks[method](id));
}

/** So many cold rows count as one task against `tasksMax`. */
const ROWS_PER_TASK = 20;

/** What the kept tasks count against `tasksMax`. */
export function taskWeightOf(state: {
  readonly tasks: { readonly size: number };
  readonly coldTasks: number;
}): number {
  return state.tasks.size + Math.ceil(state.coldTasks / ROWS_PER_TASK);
}

export class ColdLookup extends Error {
  readonly id: TaskId;

  constructor(id: TaskId) {
    super(`task ${id} was looked up while it is in the archive`);
    this.id = id;
  }
}

/** Decisions and `apply` are synchronous, so one variable serves all fleets of a process. */
let guarded: ColdChains | null = null;

/** During `run`, the lookup of a cold task of this state throws `ColdLookup`. With null, none does. */
export function guardingColdTasks<T>(state: ColdChains | null, run: () => T): T {
  const outer = guarded;
  guarded = state;
  try {
    return run();
  } finally {
    guarded = outer;
  }
}

export function isGuarding(state: ColdChains): boolean {
  return guarded === state;
}

/** The table of tasks calls this for each id that it lacks. */
export function noteAbsentTask(id: TaskId): void {
  if (guarded !== null && isCold(guarded, id)) throw new ColdLookup(id);
}
