/** Tests tasks against the filters that have no index, and decompresses as few of them as it can. */
import type { Task } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { needsRead } from '../../../domain/base/stored-value.ts';
import { factsOfCompressed } from '../../../domain/fleet/compressed-tasks.ts';
import { readable, type StoredTask } from '../../../domain/fleet/task-table.ts';
import {
  isInStates,
  listMatcherOf,
  listOf,
  searchCostOf,
  type ResolvedChoice,
  type TaskFilterName,
} from '../../../domain/tasks/filters.ts';
import { leadIn } from '../../../domain/workflows/runs.ts';
import type { SortedSource } from '../paging/sorted-page.ts';

export interface ScanSource {
  readonly names: readonly TaskFilterName[];
  readonly storedAt: (ordinal: number) => StoredTask;
  /** Returns a task whose payload has moved as it is to be searched. */
  readonly withPayload: (task: Task) => Task;
}

/** Decompressing a task takes about as long as searching this many characters. */
const DECOMPRESSION_COST = 1_000;

/** How a list tests a task, or null if it has none of these filters. */
export function scanFor(
  filter: ResolvedChoice,
  { names, storedAt, withPayload }: ScanSource,
): Pick<SortedSource, 'fits' | 'costOf'> | null {
  const [matches, costOf] = [listMatcherOf(filter, names), searchCostOf(filter)];
  if (matches === null) return null;
  return {
    fits: (ordinal) => {
      const stored = storedAt(ordinal);
      if (!mayMatch(stored, filter)) return false;
      const task = readable(stored);
      return matches(filter.search !== undefined && needsRead(task.spec.payload) ? withPayload(task) : task);
    },
    costOf: (ordinal) => {
      const stored = storedAt(ordinal);
      if (!mayMatch(stored, filter)) return 0;
      return (stored instanceof CompressedTask ? DECOMPRESSION_COST : 0) + (costOf?.(readable(stored)) ?? 0);
    },
  };
}

/** False if what is kept beside a compressed task rules it out. */
export function mayMatch(stored: StoredTask, filter: ResolvedChoice): boolean {
  if (!(stored instanceof CompressedTask)) return true;
  const { name = stored.name, state, since = -Infinity, until = Infinity } = filter;
  const at = stored.endedAt ?? stored.submittedAt;
  if (name !== stored.name || at < since || at > until) return false;
  if (filter.error !== undefined && !factsOfCompressed(stored).isRetrying) return false;
  const { enteredBefore = Infinity } = filter;
  if (
    stored.enteredAt > enteredBefore &&
    stored.enteredAt - leadIn(stored.shape.states, stored.columns?.stateLeads, listOf(state)) > enteredBefore
  )
    return false;
  if ((filter.parent ?? filter.schedule) !== undefined && !stored.shape.hasOrigin) return false;
  return state === undefined || isInStates(stored.shape.states, state);
}

/** Whether this is a compressed task for which `mayMatch` has tested every filter. */
export function isSureMatch(
  stored: StoredTask,
  { group, text, search, error, parent, schedule, submitter, triedOn }: ResolvedChoice,
): boolean {
  return (
    stored instanceof CompressedTask &&
    (group ?? text ?? search ?? error ?? parent ?? schedule ?? submitter ?? triedOn) === undefined
  );
}
