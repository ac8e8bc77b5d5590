/** A retry with `now` abandons an attempt that seems to hang. The next attempt uses no retry, and continues after the saved steps. */
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { FleetState, Task } from '../base/state.ts';
import { hangKey } from '../hangs/hangs-model.ts';
import { withAwaitedTasks } from '../workflows/awaited-tasks.ts';
import { runningOnlyTryOf } from '../workflows/failing-steps.ts';

/** The task and those that it waits for, if they seem to hang. */
export function hungFor(state: FleetState, task: Task): Task[] {
  if (state.hangs.size === 0) return [];
  return [...withAwaitedTasks(state, task)].filter(
    ({ spec: { id }, attempt, status }) => status === 'running' && state.hangs.has(hangKey({ id, attempt })),
  );
}

export function refusalOfAbandoning(hung: readonly Task[]): Refusal | null {
  for (const task of hung) {
    const step = runningOnlyTryOf(task);
    if (step !== undefined)
      return refused(
        'CONFLICT',
        `step ${step} of task ${task.spec.id} has atMostOnce and may still have its effect, so it is not abandoned; cancel the task, or restart its agent`,
      );
  }
  return null;
}

export function abandon(context: DecisionContext, { spec: { id }, attempt }: Task): void {
  context.emit({ type: 'task.attemptReturned', id, attempt, lingers: true });
  context.emit({ type: 'hang.abandoned', id, attempt, ...context.asked });
}

export function abandonWarningOf({ spec, attempt }: Task): string {
  return `attempt ${attempt} of task ${spec.id} seems to hang, and is abandoned; it may still have its effect`;
}
