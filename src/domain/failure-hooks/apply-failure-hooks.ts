/** How the events of tasks change the lists of due and open hooks. Every cause of failure passes through here, as `task.failed`. */
import { present } from '../../lib/assert.ts';
import { runningRoleOf } from '../base/actor-tasks.ts';
import type { EventOf } from '../base/events.ts';
import type { HookedFailure } from '../base/failure-hook.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';

/** Call after the event has changed the task. */
export function listFailure(state: FleetState, task: Task, event: EventOf<'task.failed'>): void {
  const { id, type, failure } = task.spec;
  const isCompanion = (failure ?? runningRoleOf(task.spec)) !== undefined;
  const hook = state.failureHooks.get(type);
  if (hook === undefined || isCompanion || isRefusedChild(event)) return;
  task.hookedFailures = (task.hookedFailures ?? 0) + 1;
  const { errors = [] } = state.dueHooks.get(id) ?? {};
  state.dueHooks.set(id, { id, hookType: hook.hookType, errors: [...errors, null] });
}

/**
 * Only a child whose name or key is in use fails with `CONFLICT` outside an attempt. The task that has the name is doing its work, so a
 * hook would wrongly report that work as failed.
 */
function isRefusedChild({ end, error }: EventOf<'task.failed'>): boolean {
  return end === null && error.code === 'CONFLICT';
}

/** Call before a retry clears the task's error. */
export function keepErrorForHook({ dueHooks }: FleetState, { spec, error }: Task): void {
  const due = dueHooks.get(spec.id);
  if (due !== undefined) dueHooks.set(spec.id, { ...due, errors: due.errors.map((each) => each ?? error) });
}

/** Call when a hook's task has been created. It follows the oldest due failure. */
export function noteHookSubmitted(state: FleetState, hook: Task, failure: HookedFailure): void {
  const due = present(state.dueHooks.get(failure.id), 'due hook of task ', failure.id);
  if (due.errors.length === 1) state.dueHooks.delete(due.id);
  else state.dueHooks.set(due.id, { ...due, errors: due.errors.slice(1) });
  noteHookStatus(state, hook, failure);
}

/** Call when a hook's task has ended or been retried. */
export function noteHookStatus({ openHooks }: FleetState, hook: Task, { id }: HookedFailure): void {
  const others = openHooks.get(id)?.hooks.filter((each) => each !== hook.spec.id) ?? [];
  const hooks = isEnded(hook) ? others : [...others, hook.spec.id];
  if (hooks.length === 0) openHooks.delete(id);
  else openHooks.set(id, { id, hooks });
}

/** Call when a task has been deleted with its chain. Their open hooks have copies of their payloads, and must follow once they end. */
export function markHooksOfDeleted({ openHooks, tasks }: FleetState, deleted: TaskId): void {
  for (const { id, hooks } of openHooks.values()) {
    if (chainOf(id) !== chainOf(deleted) || tasks.has(id)) continue;
    for (const hook of hooks) present(tasks.get(hook), 'task ', hook).isDeletedAtEnd = true;
  }
}
