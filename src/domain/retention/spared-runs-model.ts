/** The ended runs that need attention, which retention spares. `src/domain/base/ended-tasks.ts` keeps their lists. */
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import type { TaskId } from '../base/ids.ts';
import { orderedSet } from '../base/state-parts.ts';

export interface SparedRunsState {
  /** They are unfinished. */
  readonly sparedRuns: Set<TaskId>;
  /** They have failed, and have pending undos. */
  readonly sparedFailures: Set<TaskId>;
}

export const sparedRunsModel = defineModel<object, SparedRunsState>()({
  format: formatFor.unfinishedRuns,
  events: {},
  state: { sparedRuns: orderedSet(), sparedFailures: orderedSet() },
});
