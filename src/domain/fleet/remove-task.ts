/** How an ended task leaves the state, when it is dropped or archived. */
import { InvariantBroken, present } from '../../lib/assert.ts';
import { taskBytes } from '../base/bytes.ts';
import { isEnded, type FleetState } from '../base/state.ts';
import { keepScopesOf } from '../limits/lingering.ts';
import { kindOf } from '../base/task-kind.ts';
import { forgetRejections } from '../calls/rejection-groups.ts';
import { removeEnded } from '../base/ended-tasks.ts';
import type { TaskId } from '../base/ids.ts';
import { hasRelations, relateDropped } from '../workflows/apply-relations.ts';
import { releaseHoldings } from '../values/holders.ts';
import { releaseSegments } from '../values/segments.ts';
import { markOutdatedHooks } from '../failure-hooks/outdated-hooks.ts';
import { forgetReminders } from '../messages/messages-feature.ts';

/** Its keys stay until they expire, and a handler that outlived its attempt keeps its slot. */
export function removeTask(state: FleetState, id: TaskId): void {
  const { tasks, counts, bytes } = state;
  const task = present(tasks.get(id), 'task ', id);
  if (!isEnded(task)) throw new InvariantBroken(`task ${id} is dropped while ${task.status}`);
  if (task.status === 'failed') forgetReminders(state, task);
  if (kindOf(task) === 'actor') forgetRejections(state, id);
  if (hasRelations(task)) relateDropped(state, task);
  markOutdatedHooks(state, task);
  const { type } = task.spec;
  const left = (counts.tasksByType.get(type) ?? 0) - 1;
  bytes.kept -= taskBytes(task);
  removeEnded(state, task);
  keepScopesOf(state, task);
  releaseHoldings(state, task);
  if (task.segments !== undefined) releaseSegments(state, task);
  tasks.delete(id);
  if (state.recalledRuns.size > 0) state.recalledRuns.delete(id);
  if (task.status === 'failed') state.keysByWork.delete(id);
  counts.tasks[task.status] -= 1;
  if (left > 0) counts.tasksByType.set(type, left);
  else counts.tasksByType.delete(type);
}
