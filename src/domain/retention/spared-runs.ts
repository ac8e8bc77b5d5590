/** Unfinished runs that need attention, and failed runs with pending undos, outlast the limits of ended runs. Only their own `keepMs`, or a lack of capacity, drops them. */
import type { EndedQueue } from '../base/ended-tasks.ts';
import type { Feature } from '../base/feature.ts';
import type { Ids } from '../base/id-map.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';

/** The tasks of this queue to which those limits apply, oldest first. */
export function unsparedIn(state: FleetState, queue: EndedQueue): Ids<TaskId> {
  if (queue === 'runs') return without(state.runs, state.sparedRuns);
  return queue === 'failedRuns' ? without(state.failedRuns, state.sparedFailures) : state[queue];
}

function without(runs: Ids<TaskId>, sparedRuns: ReadonlySet<TaskId>): Ids<TaskId> {
  if (sparedRuns.size === 0) return runs;
  return {
    size: runs.size - sparedRuns.size,
    has: (id) => runs.has(id) && !sparedRuns.has(id),
    *[Symbol.iterator]() {
      for (const id of runs) if (!sparedRuns.has(id)) yield id;
    },
  };
}

export const sparedRunsFeature: Feature<'sparedRuns'> = {
  apply: {},
  checkState: ({ sparedRuns, sparedFailures, runs, failedRuns, tasks }, check) => {
    for (const id of sparedFailures)
      check(failedRuns.has(id), `task ${id} is spared by retention, but has not failed`);
    for (const id of sparedRuns)
      check(
        runs.has(id) && tasks.peek(id)?.unfinished?.needsAttention === true,
        `task ${id} is wrongly spared by retention`,
      );
  },
};
