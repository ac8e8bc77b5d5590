/** The queues in which ended tasks wait to be dropped, with their byte totals. From format 3 on, failed tasks have their own. */
import { present } from '../../lib/assert.ts';
import { bytesWithGate } from './bytes.ts';
import { isEnded, type FleetState, type Task } from './state.ts';

export function isKeptAsFailed({ format }: Pick<FleetState, 'format'>, { status }: Task): boolean {
  return status === 'failed' && format >= 3;
}

export function addEnded(state: FleetState, task: Task): void {
  const bytes = bytesWithGate(state, task);
  state.bytes.ended += bytes;
  if (isKeptAsFailed(state, task)) {
    state.bytes.failed += bytes;
    state.failed.add(task.spec.id);
  } else state.ended.add(task.spec.id);
}

/** Call before the task changes. */
export function removeEnded(state: FleetState, task: Task): void {
  const bytes = bytesWithGate(state, task);
  state.bytes.ended -= bytes;
  if (state.ended.delete(task.spec.id)) return;
  state.failed.delete(task.spec.id);
  state.bytes.failed -= bytes;
}

/** Call when a task's size has changed outside `applyTask`. */
export function addGrowth(state: FleetState, task: Task, bytes: number): void {
  state.bytes.kept += bytes;
  if (!isEnded(task)) return;
  state.bytes.ended += bytes;
  if (isKeptAsFailed(state, task)) state.bytes.failed += bytes;
}

/** Call when the format has been raised. */
export function separateFailed(state: FleetState): void {
  for (const id of [...state.ended]) {
    const task = present(state.tasks.get(id), 'task ', id);
    if (!isKeptAsFailed(state, task)) continue;
    removeEnded(state, task);
    addEnded(state, task);
  }
}
