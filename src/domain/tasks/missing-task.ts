/** Why an id names no task. An id holds its fleet and its ordinal, so a dropped task can be recognised without keeping anything. */
import { parseTaskId, type TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import { isCold } from '../base/cold-tasks.ts';

export function wasDropped(state: FleetState, id: string): boolean {
  if (state.counts.tasksDropped === 0 || isCold(state, id) || state.tasks.has(id as TaskId)) return false;
  const parts = parseTaskId(id, state.genesis);
  return parts !== null && parts.ordinal < state.tasksCreated && parts.at <= state.at;
}

/** The message of `NOT_FOUND`. */
export function missingTaskText(id: string, isDropped: boolean): string {
  if (!isDropped) return `no task ${id} in this fleet`;
  return `task ${id} has ended and was dropped: unless it was deleted, read outcomes sooner, or check the settings endedTasksMax, endedTasksBytesMax, endedTasksMs or failedTasksMax, or those for runs`;
}

export function noTask(id: string, state: FleetState): string {
  return missingTaskText(id, wasDropped(state, id));
}
