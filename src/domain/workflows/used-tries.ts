/** How events change what a task has of its tries. */
import { withFailedTry } from '../base/patience.ts';
import type { Task } from '../base/state.ts';
import type { WakeCause } from './workflows-model.ts';

/** Call when the task has made progress, or is retried manually. */
export function forgetUsedTries(task: Task): void {
  if (task.usedTries !== undefined) task.usedTries = undefined;
}

export function useTry(task: Task, at: number, isInvalid: boolean): void {
  task.usedTries = withFailedTry(task.usedTries, at, isInvalid);
}

/** Makes the next attempt an extra one, by taking back the try or the retry that the last one has used. */
export function refundTry(task: Task): void {
  const { usedTries } = task;
  if (usedTries !== undefined && usedTries.tries > 0)
    task.usedTries = {
      ...usedTries,
      tries: usedTries.tries - 1,
      ...(usedTries.invalid !== undefined && { invalid: Math.max(0, usedTries.invalid - 1) }),
    };
  else task.failures = Math.max(0, task.failures - 1);
}

/** Call while the task still has the `wake` of its suspension. */
export function noteWokenForTry({ durable }: Task, cause: WakeCause): void {
  if (durable?.wake?.isRetry !== true) return;
  if (cause === 'retry') durable.retry = 'now';
  else if (cause === 'time') durable.retry = 'due';
}
