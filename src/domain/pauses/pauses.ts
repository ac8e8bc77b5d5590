/** Which pause applies to a task. */
import type { FleetState, Pause } from '../base/state.ts';
import { scopesOf, type Scoped } from '../limits/scopes.ts';

/** The pause that applies to the task, if any. */
export function pauseOfTask({ pauses }: Pick<FleetState, 'pauses'>, task: Scoped): Pause | undefined {
  if (pauses.size === 0) return undefined;
  return scopesOf(task)
    .map((name) => pauses.get(name))
    .find((pause) => pause !== undefined);
}
