/** What agents have announced of a task type. */
import type { TaskType, TaskTypes } from '../api/shapes.ts';
import { SLOW_PAUSE_MS, useFetched } from './fetched.ts';

/** Null until it is loaded, for a null `type`, and for a type that nobody has announced. It follows deployments. */
export function useDefinition(type: string | null): TaskType | null {
  const path = type === null ? null : 'types';
  const { data } = useFetched<TaskTypes>(path, { task_type: type }, { pauseMs: SLOW_PAUSE_MS });
  return data?.types.find(({ kind }) => kind !== undefined) ?? null;
}
