/**
 * Finds a task for a query, in memory or in the archive. A lookup that needs a row interrupts the query, and `ColdReader` runs the query
 * again once the row has been read. So a query may have effects, such as opening a wait, provided that they follow its lookups.
 */
import { answersToId, isInMemory, type Lookup } from '../../domain/archive/addresses.ts';
import type { TaskRow, ColdRow } from '../../domain/archive/rows.ts';
import { errorOf, problem, type Problem } from '../../domain/base/errors.ts';
import { parseTaskId, type TaskId } from '../../domain/base/ids.ts';
import type { FleetState, Task } from '../../domain/base/state.ts';
import { taskOfRow } from '../../domain/fleet/archived-runs.ts';
import { keptOrLatest, latestOf } from '../../domain/workflows/chains.ts';
import { addressedByName, nameKeyOf } from '../../domain/workflows/names.ts';
import type { Coroutine } from '../../coroutine.ts';
import { isCold } from '../../domain/base/cold-tasks.ts';
import { remindersKeyOf } from '../../domain/tasks/reminders.ts';
import type { DelayedMessage } from '../../domain/messages/messages-model.ts';
import { remindersOfRow } from '../../domain/fleet/cold-rows.ts';
import { blocksOfKind } from '../../domain/archive/blocks-by-kind.ts';

export type RunLookup = Extract<Lookup, { readonly id: string } | { readonly name: string }>;

/**
 * `absent` means that at one moment, the run was neither in the archive nor in memory. That it was not in the archive would prove nothing,
 * because a run can be recalled and archived again while a query waits. A problem is always retryable.
 */
export type RunFinding = TaskRow | 'absent' | 'inMemory' | Problem;

/** How a process reaches the archived runs. */
export interface RunArchive {
  /** What is known without a read, of a run that is not in memory. */
  peek(lookup: RunLookup): TaskRow | 'absent' | 'unread';
  /** The findings of the leading lookups, at least one. */
  find(lookups: readonly RunLookup[]): Coroutine<readonly RunFinding[]>;
}

/** What one query has asked of the archive, by id or by `nameKeyOf`. */
export interface RowReads {
  readonly found: Map<string, Exclude<RunFinding, 'inMemory'>>;
  readonly missed: Map<string, RunLookup>;
}

/** Interrupts a query that lacks a row. It is no `ConclaveError`, so that nothing takes it for the query's answer. */
export class UnreadRow extends Error {}

const unread = problem('LIMIT_REACHED', 'the archive has yet to be read for this task; retry later');

/** Outside of `cold.complete`, a lookup that needs a read throws `LIMIT_REACHED`. Inside, so does one whose read has failed. */
export class KeptTasks {
  readonly #state: () => FleetState;
  readonly #archive: RunArchive | undefined;
  readonly #reads: () => RowReads | null;

  /** Without `archive`, only tasks in memory are found. `reads` returns those of the running query. */
  constructor(state: () => FleetState, archive?: RunArchive, reads: () => RowReads | null = () => null) {
    this.#state = state;
    this.#archive = archive;
    this.#reads = reads;
  }

  /** If false, no lookup needs a read. */
  get hasArchive(): boolean {
    return this.#archive !== undefined && hasTaskRows(this.#state());
  }

  get archivedTypes(): ReadonlySet<string> {
    return this.hasArchive ? archivedTypesOf(this.#state()) : noTypes;
  }

  exact(id: string): Task | undefined {
    const task = this.#state().tasks.get(id as TaskId);
    if (task !== undefined) return task;
    const row = this.row({ id });
    return row?.id === id ? taskOfRow(row) : undefined;
  }

  /** Like `latestOf`. */
  latest(id: string): Task | undefined {
    return latestOf(this.#state(), id as TaskId) ?? this.archived({ id });
  }

  /** Like `keptOrLatest`. */
  orLatest(id: string): Task | undefined {
    return keptOrLatest(this.#state(), id as TaskId) ?? this.archived({ id });
  }

  /** Like `addressedByName`. */
  named(type: string, name: string): Task | undefined {
    return addressedByName(this.#state(), type, name) ?? this.archived({ type, name });
  }

  /** A new copy each time. Undefined if the task is in memory. */
  archived(lookup: RunLookup): Task | undefined {
    const row = this.row(lookup);
    return row && taskOfRow(row);
  }

  /** The reminders of a task that one of the lookups has found. */
  remindersOf(id: TaskId): readonly DelayedMessage[] | undefined {
    const [state, row] = [this.#state(), this.coldRow(id)];
    return row === null ? state.backlogs.get(remindersKeyOf(state, id))?.messages : remindersOfRow(row);
  }

  /** Null unless the task is cold. */
  coldRow(id: string): ColdRow | null {
    const row = isCold(this.#state(), id) ? this.row({ id }) : undefined;
    return row?.kind === 'cold' ? row : null;
  }

  row(lookup: RunLookup): TaskRow | undefined {
    const found = this.#look(lookup);
    if (found === 'absent') return undefined;
    if (found === 'unread') throw this.#reads() === null ? errorOf(unread) : new UnreadRow();
    if ('code' in found) throw errorOf(found);
    return 'id' in lookup && !answersToId(found, lookup.id) ? undefined : found;
  }

  /** Like `items.map(view)`, but it is interrupted only at its end, so that all rows which the views lack are read in one round. */
  together<Item, View>(items: readonly Item[], view: (item: Item) => View): View[] {
    const views: View[] = [];
    for (const item of items) {
      try {
        views.push(view(item));
      } catch (error) {
        if (!(error instanceof UnreadRow)) throw error;
      }
    }
    if (views.length < items.length) throw new UnreadRow();
    return views;
  }

  /** Reads the rows that a query has missed. Those that are still unknown afterwards are missed again by its next run. */
  *read({ found, missed }: RowReads): Coroutine<void> {
    const lookups = [...missed.values()];
    missed.clear();
    if (this.#archive === undefined || lookups.length === 0) return;
    for (const [i, finding] of (yield* this.#archive.find(lookups)).entries()) {
      if (finding === 'inMemory') continue;
      found.set(keyOf(lookups[i] as RunLookup), finding);
      // A query that has found a run by its name usually goes on with the id.
      if (finding !== 'absent' && 'task' in finding) found.set(finding.id, finding);
    }
  }

  #look(lookup: RunLookup): TaskRow | Problem | 'absent' | 'unread' {
    if (this.#archive === undefined || !mayBeArchived(this.#state(), lookup)) return 'absent';
    const reads = this.#reads();
    const found = reads?.found.get(keyOf(lookup)) ?? this.#archive.peek(lookup);
    if (found === 'unread') reads?.missed.set(keyOf(lookup), lookup);
    // The block may leave the cache while the query's other rows are read.
    else reads?.found.set(keyOf(lookup), found);
    return found;
  }
}

/** The key of a name has a space, which no valid id has. */
function keyOf(lookup: RunLookup): string {
  return 'id' in lookup ? lookup.id : nameKeyOf(lookup.type, lookup.name);
}

function hasTaskRows({ archivedRuns, coldTasks }: FleetState): boolean {
  return archivedRuns + coldTasks > 0;
}

/** What the state alone rules out needs neither the directory nor a leader. */
function mayBeArchived(state: FleetState, lookup: RunLookup): boolean {
  if (!hasTaskRows(state) || isInMemory(state, lookup)) return false;
  if (!('id' in lookup)) return state.coldTypes.has(lookup.type) || archivedTypesOf(state).has(lookup.type);
  return (parseTaskId(lookup.id, state.genesis)?.ordinal ?? Infinity) < state.tasksCreated;
}

const noTypes: ReadonlySet<string> = new Set();
/** The types change only when a block comes or goes, and either changes the `revision`. */
const knownTypes = new WeakMap<FleetState, { readonly revision: string; readonly types: Set<string> }>();

function archivedTypesOf(state: FleetState): ReadonlySet<string> {
  const revision = `${state.blocksCreated} ${state.blocks.size}`;
  const known = knownTypes.get(state);
  if (known?.revision === revision) return known.types;
  const types = new Set<string>();
  for (const { type } of blocksOfKind(state, 'run')) types.add(type);
  knownTypes.set(state, { revision, types });
  return types;
}
