/**
 * The time at which a workflow's `now()` begins: that of its first assignment, or of its latest retry with `fresh`. A task that is assigned
 * at once begins at its submission instead. Its id holds that time, so such a task stores and is sent nothing for it.
 */
import { introducedIn } from '../../migrations/old-formats.ts';
import type { FleetState, Task } from '../base/state.ts';

const PROMPT_MS = 100;

/** Undefined if the task began at the time in its id. */
export function lateStartOf({ startAt, attempts, submittedAt }: Task): number | undefined {
  const first = attempts.at(0);
  if (startAt !== undefined || first?.attempt !== 1) return startAt;
  return first.assignedAt - submittedAt < PROMPT_MS ? undefined : first.assignedAt;
}

/** Call when a task suspends, and before it gets another attempt. After either, it may lose the record of its first. */
export function keepStart(state: FleetState, task: Task): void {
  // The attempt that requested an approval or evaluated the defaults has run nothing, so the task begins with the next one.
  const startAt =
    (task.typeApproval?.attempt ?? task.defaultedIn) === task.attempt ? state.at : lateStartOf(task);
  if (startAt !== undefined && state.format >= introducedIn.recordedTimes) task.startAt = startAt;
}

/** Call for a retry with `fresh`, once the task has its new generation. */
export function startAfresh(state: FleetState, task: Task): void {
  if (state.format < introducedIn.recordedTimes) return;
  task.startAt = state.at;
  task.freshGeneration = task.generation ?? 0;
}
