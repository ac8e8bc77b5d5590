/** The checks of a submitted task that its schema cannot express. */
import type { FieldProblem } from '../../../domain/base/errors.ts';
import { parseTime } from '../../../domain/tasks/run-at.ts';
import type { TaskMessage } from '../../../wire/messages/submit.ts';
import { wrongDeciders } from './deciders.ts';

/** `toEach`: the task is to be submitted once for every agent. */
export function taskConflicts(task: TaskMessage, toEach: boolean): FieldProblem[] {
  const { approval, runAt, backoff } = task;
  const found = approval === undefined ? [] : [...wrongDeciders(approval, 'approval.')];
  if (runAt !== undefined) {
    const time = parseTime(runAt);
    if (!time.ok) found.push({ field: 'runAt', message: time.message });
    else if (task.delayMs !== undefined)
      found.push({ field: 'runAt', message: 'must not be given with a delay' });
  }
  if (backoff !== undefined && (backoff.maxMs ?? Infinity) < (backoff.firstMs ?? 0))
    found.push({ field: 'backoff.maxMs', message: 'must not be shorter than the first wait' });
  if (toEach && task.agent !== undefined)
    found.push({ field: 'agent', message: 'must not be given for a task that goes to each agent' });
  if (toEach && task.idempotencyKey !== undefined)
    found.push({ field: 'idempotencyKey', message: 'names one task; give the key with the request instead' });
  if (toEach && task.name !== undefined)
    found.push({ field: 'name', message: 'must not be given for a task that goes to each agent' });
  if (task.replaces === true && task.name === undefined)
    found.push({ field: 'replaces', message: 'requires name' });
  if (task.replaces === true && approval !== undefined)
    found.push({
      field: 'replaces',
      message: 'must not be given with approval: it would cancel a task before the vote',
    });
  if (task.maxDelayMs !== undefined && task.replaces !== true)
    found.push({ field: 'maxDelayMs', message: 'requires replaces' });
  return found;
}
