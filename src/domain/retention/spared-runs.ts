/** Unfinished runs that need attention outlast the limits of ended runs. Only their own `keepMs`, or a lack of capacity, drops them. */
import type { Feature } from '../base/feature.ts';
import type { Ids } from '../base/id-map.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';

/** The completed and cancelled runs to which those limits apply, oldest first. */
export function unsparedRunsOf({ runs, sparedRuns }: FleetState): Ids<TaskId> {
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
  checkState: ({ sparedRuns, runs, tasks }, check) => {
    for (const id of sparedRuns)
      check(
        runs.has(id) && tasks.peek(id)?.unfinished?.needsAttention === true,
        `task ${id} is wrongly spared by retention`,
      );
  },
};
