/** How a decision looks up an id that its caller has chosen. */
import type { TaskId } from '../base/ids.ts';
import { noteMissed } from '../base/missed-lookups.ts';
import type { FleetState, Task } from '../base/state.ts';

/**
 * The task with this id, or the one that `find` resolves it to. A miss is reported, so that the leader can stop a decision which takes
 * an archived run for absent. An id that one record holds of another is read from `state.tasks` instead.
 */
export function requestedTask(
  state: FleetState,
  id: TaskId,
  find?: (state: FleetState, id: TaskId) => Task | undefined,
): Task | undefined {
  const task = find === undefined ? state.tasks.get(id) : find(state, id);
  if (task === undefined) noteMissed({ id });
  return task;
}
