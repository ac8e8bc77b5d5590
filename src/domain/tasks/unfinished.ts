/** Cancelled runs that have left work undone. An operator finishes such a run with a retry, or dismisses it with a forced cancellation. */
import type { Blame, TaskError, Unfinished } from '../base/events.ts';
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import { UNFINISHED_STEPS_MAX } from '../base/workflow-bounds.ts';
import { recordedStepsOf } from '../workflows/current-steps.ts';
import { lacksItsName } from '../workflows/names.ts';
import { hasRecordedWork } from '../workflows/recorded-work.ts';
import { isOrdinaryWork } from './cleanup-terms.ts';

/** What a run leaves undone if its cleanup ends now. `problem`: the cleanup has thrown it, or has run out of time. */
export function unfinishedAtEnd(
  { format }: FleetState,
  task: Task,
  blame: Blame | undefined,
  problem: TaskError | undefined,
): Unfinished | undefined {
  if (format < formatFor.unfinishedRuns || !isOrdinaryWork(task)) return undefined;
  const { inDoubt = [] } = task.durable?.cleanup ?? {};
  const hasFailed = problem !== undefined && hasRecordedWork(task);
  if (!hasFailed && inDoubt.length === 0) return blame?.unfinished;
  const steps = new Set([
    ...inDoubt,
    ...(blame?.unfinished?.steps ?? (hasFailed ? recordedStepsOf(task) : [])),
  ]);
  return { steps: [...steps].slice(0, UNFINISHED_STEPS_MAX), needsAttention: true };
}

/** Why a retry with `finish` is refused, or null. */
export function obstacleToFinishing(state: FleetState, task: Task): string | null {
  const { spec, status, unfinished } = task;
  if (unfinished === undefined)
    return `task ${spec.id} is ${status}; only a cancelled run that is unfinished can be finished`;
  if (task.durable?.isUndone === true)
    return `task ${spec.id} has been undone, so it cannot continue; finish its work by hand, and cancel it with force`;
  // Its steps could undo the work of the run that has the name now.
  return lacksItsName(state, task)
    ? `task ${spec.id} no longer has its name, which went to another task; finish its work by hand, and cancel it with force`
    : null;
}
