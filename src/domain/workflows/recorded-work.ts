/** Tells a run that has begun from a task whose handler has yet to record anything. */
import type { Task } from '../base/state.ts';
import { isRecordedWork } from './step-kinds.ts';

/** Whether the task has recorded a step, a wait or a state. Messages do not count. */
export function hasRecordedWork({ cold, durable }: Partial<Pick<Task, 'cold' | 'durable'>>): boolean {
  if (durable === undefined) return false;
  if (durable.isActor === true || (cold?.values ?? 0) > 0) return true;
  for (const record of durable.saved.values()) if (isRecordedWork(record)) return true;
  return false;
}
