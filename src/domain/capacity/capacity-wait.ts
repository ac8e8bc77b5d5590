/**
 * A task whose changes a full fleet has refused waits for capacity, not for a time. It is `scheduled`, and the name of its last attempt's
 * error says what it waits for, so a new leader finds it.
 */
import { currentAttempt, type Task } from '../base/state.ts';
import type { Shortfall } from '../base/decision.ts';
import { largeValuesOf } from '../values/task-values.ts';

/** `held`: the attempt's agent holds commits or an outcome, which are to be stored before the task continues. */
export type CapacityWait = Shortfall | 'held';

/** The error code of an attempt that was deferred. */
export const RETRY_LATER = 'RETRY_LATER';

export const capacityWaitNames = {
  bytes: 'NoRoom',
  tasks: 'NoRoomForTasks',
  held: 'ResultHeld',
} as const satisfies Record<CapacityWait, string>;

/**
 * Further names of the wait `held`, for an attempt whose large value the value stream could not take. `result`: its handler has
 * returned, so nothing is left to run.
 */
export const streamWaitNames = { changes: 'NoRoomInStream', result: 'NoRoomForResult' } as const;

const waitsByName = new Map<string | undefined, CapacityWait>([
  ...Object.entries(capacityWaitNames).map(([wait, name]) => [name, wait as CapacityWait] as const),
  ...Object.values(streamWaitNames).map((name) => [name, 'held'] as const),
]);

/** Whether an attempt that was deferred with an error of this name has left something with its agent. */
export function isHeldName(name: string | undefined): boolean {
  return waitsByName.get(name) === 'held';
}

/** Whether the task waits for the results that this attempt's agent holds. The agent reports `returned` when it holds no more. */
export function holdsResults(task: Task, { attempt }: { readonly attempt: number }): boolean {
  return task.attempt === attempt && capacityWaitOf(task) === 'held';
}

/** Whether the task began to wait because the value stream had no space. */
export function waitsForStream(task: Task): boolean {
  return capacityWaitOf(task) === 'held' && currentAttempt(task)?.error?.name !== capacityWaitNames.held;
}

/** Whether the task's handler has returned, and only its result waits for capacity. */
export function isResultHeld(task: Task): boolean {
  return capacityWaitOf(task) === 'held' && currentAttempt(task)?.error?.name === streamWaitNames.result;
}

/** Whether storing the task's held result would end a task that has large values in the stream. It may use the share `ending`. */
export function freesStream(task: Task): boolean {
  return isResultHeld(task) && largeValuesOf(task).length > 0;
}

export function capacityWaitOf(task: Task): CapacityWait | null {
  return task.status === 'scheduled' ? lastCapacityWaitOf(task) : null;
}

/** What the task waited for after its latest attempt, even if it no longer does. */
export function lastCapacityWaitOf({ attempts }: Pick<Task, 'attempts'>): CapacityWait | null {
  const error = attempts.at(-1)?.error;
  return error?.code === RETRY_LATER ? (waitsByName.get(error.name) ?? null) : null;
}
