/** A child is always a new task, so it cannot have the idempotency key or the name of another. */
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { liveKey } from '../keys/key-lifetimes.ts';
import { createTask } from '../tasks/create-task.ts';
import type { TaskRequest } from '../tasks/task-spec.ts';
import { namesakeOf, refusalOfName } from '../tasks/decide-names.ts';
import { holderOf, nameKeyOf } from '../workflows/names.ts';
import type { Child } from '../workflows/workflow-state.ts';
import { taskInMemory } from '../base/cold-tasks.ts';

interface NewChild {
  readonly key: string;
  readonly task: TaskRequest;
  readonly settled?: true;
}

/** What the earlier parts of a report have done. */
interface Earlier {
  readonly keys: Set<string>;
  readonly names: Set<string>;
  /** Ids of the children that it cancels. */
  readonly cancelled: ReadonlySet<string>;
}

/** A conflict refuses the whole report, unless its child is `settled`. */
export function refusalOfDuplicates(
  context: DecisionContext,
  parent: Task,
  children: readonly NewChild[],
  cancelled: readonly Child[],
): Refusal | null {
  for (const [{ settled }, conflict] of conflictsOf(context, parent, children, cancelled))
    if (settled !== true) return refused('CONFLICT', conflict);
  return null;
}

/** The children that cannot start, each with the reason. Call before any change of the report is emitted. */
export function conflictsOf(
  context: DecisionContext,
  parent: Task,
  children: readonly NewChild[],
  cancelled: readonly Child[],
): ReadonlyMap<NewChild, string> {
  const open = cancelled.filter(({ status }) => status === 'open');
  const earlier: Earlier = {
    keys: new Set(),
    names: new Set(),
    cancelled: new Set(open.map(({ id }) => id)),
  };
  const conflicts = new Map<NewChild, string>();
  for (const child of children) {
    const { idempotencyKey, type, options } = child.task;
    const conflict = conflictOf(context, parent, child, earlier);
    if (conflict !== null) {
      conflicts.set(child, conflict);
      continue;
    }
    if (idempotencyKey !== null) earlier.keys.add(idempotencyKey);
    if (options?.name !== undefined) earlier.names.add(nameKeyOf(type, options.name));
  }
  return conflicts;
}

/** Creates a child that fails at once with its conflict. It claims no key or name, and asks for no approval. */
export function createRefused(context: DecisionContext, request: TaskRequest, conflict: string): void {
  const {
    name: _name,
    once: _once,
    replaces: _replaces,
    maxDelayMs: _ms,
    ...options
  } = request.options ?? {};
  const id = createTask(context, { ...request, options, idempotencyKey: null, approval: null });
  const error = { message: conflict, code: 'CONFLICT' };
  context.emit({ type: 'task.failed', id, end: null, error, lingers: false });
}

/** A child may wait for the name of a task that is being cancelled. */
function conflictOf(
  { state, at }: DecisionContext,
  parent: Task,
  { key, task, settled }: NewChild,
  { keys, names, cancelled }: Earlier,
): string | null {
  const { idempotencyKey, type, options } = task;
  const who = settled === true ? 'a child' : `child ${key}`;
  if (idempotencyKey !== null) {
    const known = liveKey(state, idempotencyKey, at);
    const isUsed =
      known !== undefined && !isEarlierRun(taskInMemory(state, known.tasks[0] as TaskId), parent, key);
    if (keys.has(idempotencyKey) || isUsed)
      return `${who} must be a new task, but its idempotency key ${idempotencyKey} is in use`;
  }
  if (options?.name === undefined) return null;
  const namesake = namesakeOf(state, task);
  const mayWait = options.once !== true && task.approval === null;
  if (
    names.has(nameKeyOf(type, options.name)) ||
    (namesake !== undefined && !(mayWait && cancelled.has(namesake.spec.id)))
  )
    return `${who} must be a new task, but another task is named ${options.name}`;
  if (options.replaces === true && isNamedAbove(state, parent, task))
    return `${who} would wait for ever for the name ${options.name}, which its own ancestor holds; give it another name`;
  if (isEarlierRun(holderOf(state, task), parent, key)) return null;
  return refusalOfName(state, task)?.problem.message ?? null;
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
  return parent !== undefined && isNamedAbove(state, taskInMemory(state, parent.id), request);
}
