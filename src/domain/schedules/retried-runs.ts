/** Whether a schedule's open run is between tries. A tick that comes meanwhile waits for the run's end, and is not skipped. */
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import { isActive } from '../tasks/end-task.ts';
import { awaitedChildren, withAwaitedTasks } from '../workflows/awaited-tasks.ts';
import { failingStepsOf } from '../workflows/failing-steps.ts';
import type { Schedule } from './schedule.ts';

/** The run, unless no tick can begin to wait for it. */
function runOf({ format, tasks }: FleetState, { openTask, hasWaitingTick }: Schedule): Task | undefined {
  if (openTask === null || hasWaitingTick === true || format < formatFor.waitingTicks) return undefined;
  return tasks.peek(openTask);
}

/** Follows from the run alone, so that only the run's own events change it. */
export function mayBeBetweenTries(state: FleetState, schedule: Schedule): boolean {
  const run = runOf(state, schedule);
  return run !== undefined && (failingSince(run) < Infinity || awaitedChildren(run).length > 0);
}

/** Ledger time since which the run, or a task that it waits for, has been between tries. Infinity if none is. */
export function betweenTriesSince(state: FleetState, schedule: Schedule): number {
  const run = runOf(state, schedule);
  if (run === undefined) return Infinity;
  return Iterator.from(withAwaitedTasks(state, run)).reduce(
    (since, task) => Math.min(since, failingSince(task)),
    Infinity,
  );
}

/** A step counts until it has an outcome, because the ledger does not show when its next try begins. */
function failingSince(task: Task): number {
  const stepSince = failingStepsOf(task)[0]?.since ?? Infinity;
  if (isActive(task) || task.status === 'suspended' || (task.failures === 0 && task.usedTries === undefined))
    return stepSince;
  const failed = task.attempts.find(({ end }) => end === 'failed' || end === 'timedOut');
  return Math.min(stepSince, failed?.endedAt ?? Infinity);
}
