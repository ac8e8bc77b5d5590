/** Lets a machine start a task that has no parent. */
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { isTaskType, typeOf, untyped } from '../sdk/definition/typed-tasks.ts';
import type { TaskInput } from '../sdk/tasks/task.ts';
import { checkApproval } from '../sdk/tasks/type-approval.ts';
import { codecFor, isExact, sendable } from '../values/codec.ts';
import { addEffect, type ValueSender } from './action-effects.ts';
import type { StepEffect } from './effects.ts';

/**
 * An action for `setup({ actions: { startTask } })`. Its `params` are a task, such as `repair.task(payload, { name })`. The task is stored
 * exactly once, together with the machine's new state. The task is not a child: it outlives the instance, and its end sends no event. In a
 * live XState actor it does nothing. Throws `INVALID` if the payload cannot be sent.
 */
export function startTask(_: unknown, task: TaskInput): void {
  if (isTaskType(task))
    throw invalidField('task', `must be a task, not its type: pass ${task.type}.task(payload)`);
  if (!isRecord(task)) throw invalidField('task', 'must be a task, such as repair.task(payload)');
  addEffect((references) => {
    const start = { key: 'startTask', task: reportedTask(references, task, 'task', 'payload') };
    return { kind: 'start', start } as StepEffect;
  });
}

/** The task as a report has it. An error names `${place}.${field}` for its payload. The runtime validates the rest. */
export function reportedTask(
  references: ValueSender,
  task: TaskInput,
  place: string,
  field: string,
): TaskInput {
  const [type, path] = [typeOf(task), `${place}.${field}`];
  const json = references.sent(task.payload, path);
  checkApproval(task.approval, `${place}.approval`);
  const marks =
    type !== null && isExact(type) ? codecFor(type, 'payload').marksOf(task.payload, path) : undefined;
  return { ...untyped({ ...task, payload: null }), payload: sendable({ json, marks }) };
}
