/**
 * Pauses. A paused task is not assigned until it is resumed; tasks that are already assigned continue. A pause is named
 * `type:scan`, `capability:gpu`, `tenant:acme`, `tenant:*`, or `*` for all tasks. `schedule:nightly` stops a
 * schedule's ticks. Any other name is an agent id.
 */
import type { FleetState, Pause } from '../base/state.ts';
import { scopesOf, type Scoped } from '../limits/scopes.ts';

/** The pause that applies to the task, if any. */
export function pauseOfTask({ pauses }: Pick<FleetState, 'pauses'>, task: Scoped): Pause | undefined {
  if (pauses.size === 0) return undefined;
  return scopesOf(task)
    .map((name) => pauses.get(name))
    .find((pause) => pause !== undefined);
}
