/** Checks the options that make a message a reminder, for clients, workflows and methods. */
import { invalidField } from '../../domain/base/errors.ts';
import { NAME_LENGTH_MAX, WAIT_MS_MAX } from '../../domain/base/workflow-bounds.ts';
import type { ReminderOptions } from './task.ts';

/** For `checkNames`. `reminderFieldsOf` checks the values. */
export const reminderNames = { delayMs: true, reminder: true, everyMs: true } as const;

/** A time that has passed means no delay, so that `deadline - now` needs no check. Throws `INVALID`. */
export function reminderFieldsOf({
  everyMs,
  delayMs = everyMs,
  reminder,
}: ReminderOptions): { delayMs: number; reminder?: string; everyMs?: number } | null {
  if (everyMs !== undefined) {
    const problem =
      intervalCheck(everyMs) ??
      (reminder === undefined ? 'requires reminder, the name by which it is cancelled' : null);
    if (problem !== null) throw invalidField('everyMs', problem);
  }
  if (delayMs === undefined) {
    if (reminder !== undefined) throw invalidField('reminder', 'requires delayMs');
    return null;
  }
  if (!Number.isFinite(delayMs) || delayMs > WAIT_MS_MAX)
    throw invalidField('delayMs', 'must be a number of milliseconds up to 100 years');
  return {
    delayMs: Math.max(0, delayMs),
    ...(reminder !== undefined && { reminder: reminderName(reminder) }),
    ...(everyMs !== undefined && { everyMs }),
  };
}

export function intervalCheck(ms: unknown): string | null {
  return typeof ms === 'number' && ms >= 1 && ms <= WAIT_MS_MAX
    ? null
    : 'must be a number of milliseconds from 1 up to 100 years';
}

/** Throws `INVALID`. */
export function reminderName(name: unknown): string {
  if (typeof name === 'string' && name !== '' && name.length <= NAME_LENGTH_MAX) return name;
  throw invalidField('reminder', `must be a string of 1 to ${NAME_LENGTH_MAX} characters`);
}
