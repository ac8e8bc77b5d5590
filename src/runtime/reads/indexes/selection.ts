/** Selects the tasks of a bulk request: those that match its filter, allow the change, and are unchanged since it was made. */
import { refusedMessageTypeOf } from '../../../domain/base/refused-message.ts';
import {
  awaitsFirstCall,
  BULK_STEP_MAX,
  canBeChanged,
  changeable,
  losesMessages,
  type BulkChange,
} from '../../../domain/tasks/decide-bulk.ts';
import { holdsActorState, sparesActors } from '../../../domain/tasks/spared-actors.ts';
import { isSparedInstance } from '../../../domain/tasks/spared-instances.ts';
import { invalid, problem, type Problem } from '../../../domain/base/errors.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { Task, TaskStatus } from '../../../domain/base/state.ts';
import { isDiverged } from '../../../domain/workflows/workflow-state.ts';
import { needsRead } from '../../../domain/base/stored-value.ts';
import type { AnyBulkMessage } from '../../../wire/messages/tasks.ts';
import { searchCostOf, type Resolved, type TaskChoice } from '../../../domain/tasks/filters.ts';
import type { BulkAnswer } from '../../../wire/operations.ts';
import { isTypeOfActors } from './actor-types.ts';
import type { Catalog } from './catalog.ts';
import { SEARCHED_CHARACTERS_MAX, SEARCHED_IN_VAIN_MAX } from '../paging/page.ts';
import { keptOrLatest, keptSuccessorOf, latestIdOf } from '../../../domain/workflows/chains.ts';
import { hasActorState } from '../../../domain/base/task-kind.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { factsOfCompressed } from '../../../domain/fleet/compressed-tasks.ts';
import { typeOf, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { sumOf } from '../../../lib/sum.ts';
import { given } from '../../../domain/base/fields.ts';
import { votesToAskAgain } from '../../../domain/tasks/retry-advice.ts';
import { BulkHooks, hookRisksOf } from '../../../domain/tasks/hook-retries.ts';
import { lastTriesOf } from '../../../domain/tasks/cleanup-terms.ts';
import { refusalOfChoice } from '../../../domain/tasks/held-cancellations.ts';
import { pausedFor } from '../../../domain/tasks/early-tries.ts';
import { endStatuses } from '../../../domain/base/statuses.ts';
import { counted } from '../../../lib/counted.ts';
import { scanUnindexed, unindexedIn, type ListSource } from './task-counts.ts';
import { select } from '../../../lib/bitmap.ts';
import type { ColdMatches } from '../cold/cold-matches.ts';
import { coldSelectionOf, type ColdSelection } from '../cold/cold-selection.ts';

export type Selection = Resolved<Omit<AnyBulkMessage, 'dryRun' | 'key'>> & {
  /** For a dry run, which recalls nothing: the cold tasks among `ids`. */
  readonly coldTasks?: readonly Task[];
};

/** How many types a dry run lists. */
const BULK_TYPES_LISTED = 100;
/** A batch searches from the start, so it cannot resume like a page. It gets a higher limit instead. */
const BULK_CHARACTERS_MAX = 4 * SEARCHED_CHARACTERS_MAX;

/** Checks the combination of fields in a request that has passed its schema. Returns null if it is valid. */
export function wrongSelection(message: AnyBulkMessage, change: BulkChange): Problem | null {
  const {
    before: _before,
    dryRun: _dryRun,
    key: _key,
    force: _force,
    cleanup: _cleanup,
    despiteHook: _despiteHook,
    skipUnindexed: _skipUnindexed,
    ...choice
  } = message;
  const { all, ids, askAgain, now, ...filter } = choice;
  const { status } = filter;
  const hasFilter = Object.keys(filter).length > 0;
  if (ids !== undefined && hasFilter)
    return invalid([{ field: 'ids', message: 'stands alone: a filter does not go with it' }]);
  if (ids === undefined && !hasFilter && all !== true)
    return invalid([{ field: 'all', message: 'must be true if all tasks are meant; else say which' }]);
  if (now === true && askAgain === true)
    return invalid([{ field: 'now', message: 'cannot be combined with `askAgain`' }]);
  // A cancellation takes failed runs only if it selects that status.
  const allowed = [...statusesOf(message, change), ...(change === 'cancel' ? ['failed'] : [])];
  if (status === undefined || allowed.includes(status)) return null;
  const words = allowed.join(', ');
  return invalid([{ field: 'status', message: `must be one of ${words}, to ${change} what stands there` }]);
}

type SelectedCounts = Pick<
  BulkAnswer,
  'count' | 'types' | 'actors' | 'withUnread' | 'hookRisks' | 'lastTries'
>;
type LeftOutCounts = Pick<
  BulkAnswer,
  | 'unindexed'
  | 'skipped'
  | 'skippedActors'
  | 'skippedInstances'
  | 'skippedHooks'
  | 'skippedAfterHook'
  | 'expiredVotes'
>;

interface TypeCounts {
  readonly type: string;
  count: number;
  actors: number;
  withUnread?: number;
}

/** Each member reads the current state. It may interrupt or throw like `findCold`, except right after `prepare` has returned. */
export interface SelectedTasks {
  /** Has the cold tasks searched. Returns how many of them the change applies to. */
  readonly prepare: () => number;
  /** The cold tasks that must be recalled to fill the next batch. */
  readonly nextCold: () => readonly TaskId[];
  /** Refuses a text search that would keep the leader busy for too long. Returns null otherwise. */
  readonly oversizedSearch: () => Problem | null;
  /** Refuses a cancellation that must say whether its tasks clean up. Returns null otherwise. */
  readonly missingChoice: () => Problem | null;
  /** Refuses a change with `where` that may miss an open task. Returns null otherwise. */
  readonly openUnindexed: () => Problem | null;
  /** The tasks that the change would affect. `archived`: how many more of each type are in the archive. */
  readonly counts: (archived?: ReadonlyMap<string, number>) => SelectedCounts;
  /** The matching tasks that it leaves out. */
  readonly leftOut: () => LeftOutCounts;
  /** The tasks in memory for the next batch. */
  readonly next: () => readonly TaskId[];
}

/** `read` returns a cold task with its steps, if it can. */
export function selectedTasks(
  source: () => ListSource,
  selection: Selection,
  change: BulkChange,
  read: (task: Task) => Task,
): SelectedTasks {
  const catalog = (): Catalog => source().catalog;
  const cold = (): ColdSelection => coldSelectionOf(source().findCold, selection, change);
  return {
    prepare: () => {
      scanUnindexed(source(), selection);
      return cold().selected?.ordinals.count ?? 0;
    },
    nextCold: () => {
      const matches = cold().selected;
      const take = matches === null ? 0 : BULK_STEP_MAX - nextSelected(catalog(), selection, change).length;
      if (matches === null || take === 0) return [];
      return select([matches.ordinals], { skip: 0, take, order: 'ascending' }).map(matches.idOf);
    },
    oversizedSearch: () => unreadPayload(cold().selected) ?? oversizedSearch(catalog(), selection, change),
    missingChoice: () =>
      change === 'cancel'
        ? (refusalOfChoice(catalog().state, selected(catalog(), selection, change), selection)?.problem ??
          null)
        : null,
    counts: (archived = new Map()) =>
      countSelected(catalog(), selection, change, { archived, read, cold: cold().selected }),
    openUnindexed: () => openUnindexed(source(), selection),
    leftOut: () => ({
      ...countLeftOut(catalog(), selection, change, cold()),
      ...unindexedIn(source(), selection),
    }),
    next: () => nextSelected(catalog(), selection, change),
  };
}

function openUnindexed(source: ListSource, selection: Selection): Problem | null {
  const { status = 'open', skipUnindexed } = selection;
  if (skipUnindexed === true || endStatuses.some((each) => each === status)) return null;
  const { unindexed = 0 } = unindexedIn(source, { ...selection, status });
  return refusalOfUnindexed(unindexed);
}

/** Null if no open task is unindexed. */
export function refusalOfUnindexed(unindexed: number): Problem | null {
  if (unindexed === 0) return null;
  return problem(
    'CONFLICT',
    `where cannot judge ${counted(unindexed, 'open task')} without a current index; list them with the filter unindexed, or leave them out with skipUnindexed`,
  );
}

function unreadPayload(cold: ColdMatches | null): Problem | null {
  const ordinal = cold?.unsure.first() ?? null;
  return cold === null || ordinal === null ? null : refusalToSearch(cold.idOf(ordinal));
}

function refusalToSearch(id: TaskId): Problem {
  const message = `cannot select for a change, since the payload of task ${id} is in the value stream; list the tasks with this search, and pass their ids`;
  return invalid([{ field: 'search', message }]);
}

function oversizedSearch(catalog: Catalog, selection: Selection, change: BulkChange): Problem | null {
  const costOf = searchCostOf(selection);
  if (costOf === null) return null;
  const { search, error: _error, ...rest } = selection;
  let [tasks, characters] = [0, 0];
  for (const task of candidates(catalog, rest, change)) {
    if (search !== undefined && needsRead(task.spec.payload)) return refusalToSearch(task.spec.id);
    tasks += 1;
    characters += costOf(task);
    if (tasks <= SEARCHED_IN_VAIN_MAX && characters <= BULK_CHARACTERS_MAX) continue;
    const message = `would search more than ${SEARCHED_IN_VAIN_MAX} tasks or ${BULK_CHARACTERS_MAX} characters; add a filter such as type, status or since`;
    return invalid([{ field: search === undefined ? 'error' : 'search', message }]);
  }
  return null;
}

function countSelected(
  catalog: Catalog,
  selection: Selection,
  change: BulkChange,
  {
    archived,
    read,
    cold,
  }: {
    readonly archived: ReadonlyMap<string, number>;
    readonly read: (task: Task) => Task;
    readonly cold: ColdMatches | null;
  },
): SelectedCounts {
  const byType = new Map<string, TypeCounts>();
  for (const [type, count] of archived) byType.set(type, { type, count, actors: 0 });
  for (const [type, counts] of cold?.byType ?? []) byType.set(type, { type, ...counts });
  const add = (stored: StoredTask): void => {
    const type = typeOf(stored);
    const counts = getOrMake(byType, type, (): TypeCounts => ({ type, count: 0, actors: 0 }));
    counts.count += 1;
    if (change !== 'retry' && isActorWithState(stored)) counts.actors += 1;
    if (!(stored instanceof CompressedTask) && losesMessages(stored, change))
      counts.withUnread = (counts.withUnread ?? 0) + 1;
  };
  // The id and shape of a compressed task tell whether it can be changed, and decompressing a million would take seconds.
  const isAnyTime = (selection.before ?? Infinity) >= catalog.state.sequence;
  const takesCompressed = (id: TaskId): boolean => {
    const stored = catalog.state.tasks.head(id) as StoredTask;
    const facts = change === 'cancel' && stored instanceof CompressedTask ? factsOfCompressed(stored) : null;
    const needsTask = facts !== null && (facts.hasUnread || facts.isRetrying || stored.status === 'failed');
    if (!isAnyTime || needsTask) return false;
    add(stored);
    return true;
  };
  const retried: Task[] = [];
  let lastTries = 0;
  for (const task of selected(catalog, selection, change, takesCompressed)) {
    add(task);
    if (change === 'cancel' && selection.force !== true) lastTries += lastTriesOf(catalog.state, task);
    if (change === 'retry' && selection.now !== true) retried.push(task);
  }
  const types = [...byType.values()].sort(
    (a, b) => b.actors - a.actors || (b.withUnread ?? 0) - (a.withUnread ?? 0) || b.count - a.count,
  );
  const actors = sumOf(types, (each) => each.actors);
  const withUnread = sumOf(types, (each) => each.withUnread ?? 0);
  return {
    count: sumOf(types, ({ count }) => count),
    ...(types.length > 0 && { types: types.slice(0, BULK_TYPES_LISTED) }),
    ...(actors > 0 && { actors }),
    ...(withUnread > 0 && { withUnread }),
    ...(lastTries > 0 && { lastTries }),
    ...given({ hookRisks: hookRisksOf(catalog.state, retried, selection, read) }),
  };
}

function isActorWithState(stored: StoredTask): boolean {
  const hasState =
    stored instanceof CompressedTask ? factsOfCompressed(stored).hasActorState : hasActorState(stored);
  return holdsActorState(hasState, stored.status);
}

/** Returns a test for the actors that a change leaves out. A compressed task has run, so it is not a new actor. */
function sparedActorTest(catalog: Catalog): (stored: StoredTask) => boolean {
  const types = new Map<string, boolean>();
  return (stored) => {
    if (isActorWithState(stored)) return true;
    if (stored instanceof CompressedTask || !awaitsFirstCall(catalog.state, stored)) return false;
    const { type } = stored.spec;
    return getOrMake(types, type, () => isTypeOfActors(catalog, type));
  };
}

function countLeftOut(
  catalog: Catalog,
  selection: Selection,
  change: BulkChange,
  cold: ColdSelection,
): LeftOutCounts {
  if (change === 'retry') return selection.now === true ? {} : countUnretried(catalog, selection);
  const skippedActors = sparesActors(selection)
    ? cold.skippedActors + countSpared(catalog, selection, change, sparedActorTest(catalog))
    : 0;
  const skippedInstances = sparesInstances(selection, change)
    ? cold.skippedInstances + countSpared(catalog, selection, change, needsCancelEvent)
    : 0;
  const skipped =
    skippedActors + skippedInstances + (change === 'delete' ? countUndeleted(catalog, selection) : 0);
  return {
    ...(skipped > 0 && { skipped }),
    ...(skippedActors > 0 && { skippedActors }),
    ...(skippedInstances > 0 && { skippedInstances }),
  };
}

function sparesInstances({ force }: Selection, change: BulkChange): boolean {
  return change === 'cancel' && force !== true;
}

function needsCancelEvent(stored: StoredTask): boolean {
  return stored instanceof CompressedTask
    ? factsOfCompressed(stored).isSparedInstance
    : isSparedInstance(stored);
}

function countSpared(
  catalog: Catalog,
  selection: Selection,
  change: BulkChange,
  isSpared: (stored: StoredTask) => boolean,
): number {
  let count = 0;
  const take = (id: TaskId): true => {
    if (isSpared(catalog.state.tasks.head(id) as StoredTask)) count += 1;
    return true;
  };
  for (const task of candidates(catalog, selection, change, take)) if (isSpared(task)) count += 1;
  return count;
}

/** Only the earlier tasks of open chains count, since those of ended chains depend on the latest task. */
function countUndeleted(catalog: Catalog, selection: Selection): number {
  const { state } = catalog;
  if (state.chains.size === 0) return 0;
  let count = 0;
  const take = (id: TaskId): true => {
    const latest = keptSuccessorOf(state, id);
    if (latest !== undefined && state.tasks.head(latest)?.endedAt === null) count += 1;
    return true;
  };
  for (const { spec } of candidates(catalog, selection, 'delete', take)) take(spec.id);
  return count;
}

function countUnretried(catalog: Catalog, selection: Selection): LeftOutCounts {
  const { before = Infinity } = selection;
  const isSparedHook = sparedHookTest(catalog, selection);
  let [skipped, skippedHooks, skippedAfterHook, expiredVotes] = [0, 0, 0, 0];
  for (const task of candidates(catalog, selection, 'retry')) {
    if (changedAt(task) > before) continue;
    if (
      votesToAskAgain(catalog.state, task).length > 0 &&
      canBeChanged(catalog.state, task, 'retry', { ...selection, askAgain: true })
    )
      expiredVotes += 1;
    if (!canBeChanged(catalog.state, task, 'retry', { ...selection, despiteHook: true })) skipped += 1;
    else if (!canBeChanged(catalog.state, task, 'retry', selection)) skippedAfterHook += 1;
    else if (isSparedHook(task)) skippedHooks += 1;
  }
  skipped += skippedHooks + skippedAfterHook;
  return {
    ...(skipped > 0 && { skipped }),
    ...(skippedHooks > 0 && { skippedHooks }),
    ...(skippedAfterHook > 0 && { skippedAfterHook }),
    ...(expiredVotes > 0 && { expiredVotes }),
  };
}

/** Returns a test for the hooks that a retry leaves out. It must see every task that could be retried, in the catalog's order. */
function sparedHookTest({ state }: Catalog, { ids, type, askAgain }: Selection): (task: Task) => boolean {
  const hooks = new BulkHooks(state, { askAgain });
  return (task) => {
    const hookType = hooks.outdatedHookTypeOf(task);
    if (hookType !== null && hookType !== type && ids === undefined) return true;
    hooks.add(task);
    return false;
  };
}

/** No change applies to such a task on its own. */
function isContinued({ state }: Catalog, id: TaskId): boolean {
  return keptSuccessorOf(state, id) !== undefined;
}

function nextSelected(catalog: Catalog, selection: Selection, change: BulkChange): TaskId[] {
  const found: TaskId[] = [];
  for (const { spec } of selected(catalog, selection, change)) {
    found.push(spec.id);
    if (found.length === BULK_STEP_MAX) break;
  }
  return found;
}

function* selected(
  catalog: Catalog,
  selection: Selection,
  change: BulkChange,
  takesCompressed?: (id: TaskId) => boolean,
): Iterable<Task> {
  if (selection.now === true) {
    yield* paused(catalog, selection);
    return;
  }
  const { before = Infinity } = selection;
  const isSparedActor =
    change !== 'retry' && sparesActors(selection) ? sparedActorTest(catalog) : () => false;
  const isSpared = (stored: StoredTask): boolean =>
    isSparedActor(stored) || (sparesInstances(selection, change) && needsCancelEvent(stored));
  const isSparedHook = change === 'retry' ? sparedHookTest(catalog, selection) : () => false;
  const passesCompressed = (id: TaskId): boolean =>
    isContinued(catalog, id) ||
    isSpared(catalog.state.tasks.head(id) as StoredTask) ||
    takesCompressed?.(id) === true;
  for (const task of candidates(catalog, selection, change, passesCompressed)) {
    if (isSpared(task)) continue;
    if (
      changedAt(task) <= before &&
      canBeChanged(catalog.state, task, change, selection) &&
      !isSparedHook(task)
    )
      yield task;
  }
}

/** The tasks whose pauses a retry with `now` ends. A task and one that it waits for may both match. */
function* paused(catalog: Catalog, selection: Selection): Iterable<Task> {
  const { before = Infinity } = selection;
  const found = new Set<TaskId>();
  for (const task of candidates(catalog, selection, 'retry'))
    for (const each of pausedFor(catalog.state, task)) {
      if (each.changed > before || found.has(each.spec.id)) continue;
      found.add(each.spec.id);
      yield each;
    }
}

function changedAt({ durable, changed }: Task): number {
  return durable?.divergence?.sequence ?? changed;
}

/** A retry takes diverged tasks only if it asks for them. With `now`, it takes no failed ones. */
function statusesOf(
  {
    diverged,
    unfinished,
    now,
    force,
  }: Pick<TaskChoice, 'diverged' | 'unfinished'> & Pick<Selection, 'now' | 'force'>,
  change: BulkChange,
): readonly TaskStatus[] {
  if (now === true) return ['suspended', 'scheduled'];
  if (change === 'cancel' && force === true)
    return unfinished === true ? ['cancelled'] : [...changeable.cancel, 'cancelling'];
  return change === 'retry' && diverged === true ? ['suspended'] : changeable[change];
}

function* candidates(
  catalog: Catalog,
  {
    ids,
    coldTasks = [],
    all: _all,
    force = false,
    cleanup: _cleanup,
    despiteHook: _despiteHook,
    before: _before,
    askAgain: _askAgain,
    now = false,
    status,
    ...filter
  }: Selection,
  change: BulkChange,
  takesCompressed?: (id: TaskId) => boolean,
): Iterable<Task> {
  const statuses = status === undefined ? statusesOf({ ...filter, now, force }, change) : [status];
  if (ids === undefined)
    for (const each of statuses) yield* catalog.each({ ...filter, status: each }, takesCompressed);
  // The failures of a type include the messages that its tasks have refused, so its retry does too.
  if (ids === undefined && change === 'retry' && filter.type !== undefined && statuses.includes('failed')) {
    const type = refusedMessageTypeOf(filter.type);
    if (type !== filter.type && filter.unindexed === undefined)
      for (const task of catalog.each({ ...filter, type, status: 'failed' }))
        if (task.spec.refused?.type === filter.type) yield task;
  }
  for (const task of new Set([
    ...(ids ?? []).map((id) => keptOrLatest(catalog.state, latestIdOf(catalog.state, id as TaskId))),
    ...coldTasks,
  ])) {
    if (
      task !== undefined &&
      statusesOf(
        { diverged: isDiverged(task) || undefined, unfinished: task.unfinished && true, now, force },
        change,
      ).includes(task.status)
    )
      yield task;
  }
}
