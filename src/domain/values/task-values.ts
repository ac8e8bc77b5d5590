/** The large values that a task holds. Clients load this file, so it imports none of the leader's decisions. */
import type { Task } from '../base/state.ts';
import { largeValuesNeededBy, type LargeValue } from '../base/stored-value.ts';

/** Its payload, its result, and those among its saved values and messages. */
export function largeValuesOf(task: Task | undefined): LargeValue[] {
  const kept = Array.from(task?.durable?.large?.values() ?? [], ({ value }) => value);
  return largeValuesNeededBy([task?.spec.payload, task?.result, ...kept]);
}
