/** The aborts that only a leader causes. An agent also uses `CANCELLED` and `NOT_ASSIGNED` itself. */
import { moveReasons } from '../../../domain/base/daemon.ts';
import { CALL_DROPPED } from '../../../domain/workflows/workflows-model.ts';
import type { Abort } from '../../../wire/messages/work.ts';

export const DROPPED: Abort = { cause: 'abandoned', reason: CALL_DROPPED };
export const ABANDONED: Abort = { cause: 'abandoned', reason: 'an operator has abandoned the attempt' };
export const OVER: Abort = { cause: 'other', reason: 'its attempt is over' };
export const TASK_ENDED: Abort = { cause: 'other', reason: 'its task has ended' };
export const TOO_LONG: Abort = { cause: 'other', reason: 'ran too long' };
export const NO_PROGRESS: Abort = { cause: 'other', reason: 'reported no progress' };

/** Of a daemon that moves to another agent. */
export function moved(why: keyof typeof moveReasons): Abort {
  return { cause: 'other', reason: moveReasons[why] };
}
