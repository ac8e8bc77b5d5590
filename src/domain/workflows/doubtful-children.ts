/**
 * A plain child has no journal, so a cancellation cannot run it again to learn whether it has had its side effect. If that is unknown,
 * its parent's cleanup notes the child, and the run ends as unfinished.
 */
import type { Blame } from '../base/events.ts';
import type { FailureClass } from '../base/failure-class.ts';
import { formatFor } from '../base/format-table.ts';
import { isEnded, type Attempt, type FleetState, type Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { UNFINISHED_STEPS_MAX } from '../base/workflow-bounds.ts';
import { changeWorkflow } from './apply-workflow.ts';
import { stopOf } from './stops.ts';

/** What the blame of an attempt gains from the class of its error. */
export function doubtOf(
  state: FleetState,
  task: Task,
  failureClass: FailureClass | undefined,
): Blame | undefined {
  return failureClass === 'outcomeUnknown' && isPlainChild(state, task) ? { isInDoubt: true } : undefined;
}

/** Whether a child that is being cancelled may have had its side effect. `blame` is that of the attempt which ends with it. */
export function isInDoubt(state: FleetState, task: Task, blame: Blame | undefined): boolean {
  if (stopOf(state, task.spec.id)?.parent === undefined || !isPlainChild(state, task)) return false;
  return blame?.isInDoubt === true || task.attempts.some(hasUnknownOutcome);
}

/** Call before the child's end is related to its parent. */
export function noteDoubt(state: FleetState, { spec }: Task): void {
  const above = stopOf(state, spec.id)?.parent;
  const parent = above && state.tasks.get(above.id);
  const cleanup = parent?.durable?.cleanup;
  if (above === undefined || parent === undefined || cleanup === undefined || isEnded(parent)) return;
  changeWorkflow(state, parent, (durable) => {
    durable.cleanup = {
      ...cleanup,
      inDoubt: [...(cleanup.inDoubt ?? []), above.key].slice(0, UNFINISHED_STEPS_MAX),
    };
  });
}

function isPlainChild({ format }: FleetState, task: Task): boolean {
  return task.spec.parent !== undefined && format >= formatFor.unfinishedRuns && kindOf(task) === 'plain';
}

function hasUnknownOutcome({ blame, end, startedAt }: Attempt): boolean {
  return blame?.isInDoubt === true || (startedAt !== null && (end === 'timedOut' || end === 'lost'));
}
