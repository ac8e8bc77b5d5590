/** Runs are the tasks that people follow one by one: those that have a name or keep state, such as workflows and instances. */
import { currentAttempt, waitingSince, type Task } from '../base/state.ts';

/**
 * Ledger time at which the task got to where it is: the states of its statechart or, without one, its status. Data that was stored below format 4
 * does not have the former, so the last waking stands in for it. A task that waits for another attempt counts from `waitingSince`, which
 * a failed or lost attempt does not reset.
 */
export function enteredAtOf(task: Task): number {
  const { status, endedAt, durable } = task;
  if (endedAt !== null) return endedAt;
  if (status === 'suspended' || (durable?.states.length ?? 0) > 0)
    return durable?.enteredAt ?? waitingSince(task);
  const isPlaced = status === 'assigned' || status === 'running' || status === 'cancelling';
  return (isPlaced ? currentAttempt(task)?.assignedAt : undefined) ?? waitingSince(task);
}

export function areSameStates(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((state, i) => state === b[i]));
}

/** Whether one of these leaf states is the state at `path`, or lies inside it. */
export function isInState(states: readonly string[], path: string): boolean {
  return states.some((each) => each === path || each.startsWith(`${path}.`));
}
