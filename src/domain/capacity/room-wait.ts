/**
 * A task whose changes a full fleet has refused waits for room, not for a time. It is `scheduled`, and the name of its last attempt's
 * error says what it waits for, so a new leader finds it.
 */
import { currentAttempt, type Task } from '../base/state.ts';
import type { Shortfall } from '../base/decision.ts';

/** `held`: the attempt's agent holds results of steps, which are to be stored before the task continues. Format 4. */
export type RoomWait = Shortfall | 'held';

/** The error code of an attempt that was deferred. */
export const RETRY_LATER = 'RETRY_LATER';

export const roomWaitNames = {
  bytes: 'NoRoom',
  tasks: 'NoRoomForTasks',
  held: 'ResultHeld',
} as const satisfies Record<RoomWait, string>;

const waitsByName = new Map<string | undefined, RoomWait>(
  Object.entries(roomWaitNames).map(([wait, name]) => [name, wait as RoomWait]),
);

export function roomWaitOf(task: Task): RoomWait | null {
  return task.status === 'scheduled' ? lastRoomWaitOf(task) : null;
}

/** What the task waited for after its latest attempt, even if it no longer does. */
export function lastRoomWaitOf(task: Task): RoomWait | null {
  const error = currentAttempt(task)?.error;
  return error?.code === RETRY_LATER ? (waitsByName.get(error.name) ?? null) : null;
}
