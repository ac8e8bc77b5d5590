/** Refuses a child that has the idempotency key or the name of another task. */
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { liveKey } from '../keys/key-lifetimes.ts';
import type { TaskRequest } from '../tasks/create-task.ts';
import { namesakeOf, refusalOfName } from '../tasks/decide-names.ts';
import { holderOf, nameKeyOf } from '../workflows/names.ts';
import { isStopping } from '../workflows/workflow-state.ts';

/** A child is always a new task, so it cannot have the key or the name of another. It may wait for the name of one that is being cancelled. */
export function refusalOfDuplicates(
  { state, at }: DecisionContext,
  parent: Task,
  children: readonly { readonly key: string; readonly task: TaskRequest }[],
  cancelled: ReadonlySet<string>,
): Refusal | null {
  const [keys, names] = [new Set<string>(), new Set<string>()];
  for (const { key, task } of children) {
    const { idempotencyKey, type, options } = task;
    if (idempotencyKey !== null) {
      const known = liveKey(state, idempotencyKey, at);
      const isUsed =
        known !== undefined && !isEarlierRun(state.tasks.get(known.tasks[0] as TaskId), parent, key);
      if (keys.has(idempotencyKey) || isUsed)
        return refused(
          'CONFLICT',
          `child ${key} must be a new task, but its idempotency key ${idempotencyKey} is in use`,
        );
      keys.add(idempotencyKey);
    }
    if (options?.name === undefined) continue;
    const holder = namesakeOf(state, task);
    const isLeaving =
      holder !== undefined && options.once !== true && (isStopping(holder) || cancelled.has(holder.spec.id));
    if (
      names.has(nameKeyOf(type, options.name)) ||
      (holder !== undefined && !(isLeaving && task.approval === null))
    )
      return refused(
        'CONFLICT',
        `child ${key} must be a new task, but another task is named ${options.name}`,
      );
    names.add(nameKeyOf(type, options.name));
    if (options.replaces === true && isNamedAbove(state, parent, task))
      return refused(
        'CONFLICT',
        `child ${key} would wait for ever for the name ${options.name}, which its own ancestor holds; give it another name`,
      );
    const refusal = isEarlierRun(holderOf(state, task), parent, key) ? null : refusalOfName(state, task);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** Whether the task is the child that a retry with `skip`, `from` or `fresh` has discarded, and that is now submitted again. */
function isEarlierRun(task: Task | undefined, parent: Task, key: string): boolean {
  const { id, key: earlierKey } = task?.spec.parent ?? {};
  return id === parent.spec.id && earlierKey === key && parent.durable?.children.has(key) !== true;
}

/** Whether the task, or an open ancestor of it, holds the request's name. */
function isNamedAbove(state: FleetState, task: Task | undefined, request: TaskRequest): boolean {
  if (task === undefined || isEnded(task)) return false;
  const { parent } = task.spec;
  if (holderOf(state, request) === task) return true;
  return parent !== undefined && isNamedAbove(state, state.tasks.get(parent.id), request);
}
