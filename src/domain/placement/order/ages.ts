/**
 * The order among the pending tasks of one group and priority: those with a caller that waits, and then the others, each by the time of
 * their submission. So a call does not wait behind the timers of older tasks that fall due together.
 */
import type { FleetState, Task } from '../../base/state.ts';

export interface Aged {
  readonly task: Task;
  readonly isCalled: boolean;
}

export function isCalled({ openRequests: { byTask } }: FleetState, { spec }: Task): boolean {
  return byTask.has(spec.id);
}

export function isEarlier(a: Aged, b: Aged): boolean {
  return a.isCalled === b.isCalled ? a.task.ordinal < b.task.ordinal : a.isCalled;
}

/** Whether `a` is to be placed before `b`, leaving aside calls, the turns of groups and stalls. */
export function goesFirst(a: Task, b: Task): boolean {
  return a.spec.priority === b.spec.priority ? a.ordinal < b.ordinal : a.spec.priority > b.spec.priority;
}

/** Like `goesFirst`, with calls. */
export function isAheadOf(state: FleetState, a: Task, b: Task): boolean {
  const isFirstCalled = isCalled(state, a);
  return a.spec.priority === b.spec.priority && isFirstCalled !== isCalled(state, b)
    ? isFirstCalled
    : goesFirst(a, b);
}
