/** Which pause applies to a task. */
import type { TaskSpec } from '../base/events.ts';
import { isSourceTask } from '../base/source.ts';
import type { FleetState, Pause } from '../base/state.ts';
import { EVERYTHING, scopesOf, type Scoped } from '../limits/scopes.ts';

/** The pause that applies to the task, if any. That of a hold lets sources read, since they bring back what the restore has lost. */
export function pauseOfTask(
  { pauses, hold }: Pick<FleetState, 'pauses' | 'hold'>,
  task: Scoped & Pick<TaskSpec, 'source'>,
): Pause | undefined {
  if (pauses.size === 0) return undefined;
  const readsInHold = hold !== null && isSourceTask(task);
  return scopesOf(task)
    .map((name) => (readsInHold && name === EVERYTHING ? undefined : pauses.get(name)))
    .find((pause) => pause !== undefined);
}
