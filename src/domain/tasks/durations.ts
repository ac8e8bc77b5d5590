/** How long a task waited and ran, in milliseconds of ledger time. Time spent suspended counts as neither. */
import type { Attempt, Task } from '../base/state.ts';

/** How far the statistics by task type look back: by default, at least, and at most. */
export const TYPES_WINDOW_MS = 300_000;
export const TYPES_WINDOW_MS_MIN = 60_000;
export const TYPES_WINDOW_MS_MAX = 3_600_000;

/** How long a task waited for its first attempt: from its submission, or from `notBefore`. */
export function waitedMsOf({ spec, submittedAt }: Task, { assignedAt }: Attempt): number {
  return Math.max(0, assignedAt - Math.max(submittedAt, spec.notBefore ?? 0));
}

/** Undefined before the first attempt, and once that attempt is no longer retained. */
export function firstAttemptOf({ attempts: [first] }: Task): Attempt | undefined {
  return first?.attempt === 1 ? first : undefined;
}

export function wasSuspended(attempt: { readonly end: string | null } | undefined): boolean {
  return attempt?.end === 'suspended';
}

/**
 * The run time of an ended task: its last attempt, plus the retained attempts that ended by suspending. Attempts that were
 * retried are left out. Null if the task has not ended, or had no attempt.
 */
export function runMsOf({ attempts, endedAt }: Task): number | null {
  if (endedAt === null || attempts.length === 0) return null;
  const last = attempts.at(-1);
  let sum = 0;
  for (const each of attempts)
    if (each === last || wasSuspended(each)) sum += (each.endedAt ?? endedAt) - each.assignedAt;
  return sum;
}
