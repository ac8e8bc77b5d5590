/** Whether a task's failure hook may have undone its work. The task keeps the answer, since the hook may leave the state before it. */
import { present } from '../../lib/assert.ts';
import { formatFor } from '../base/format-table.ts';
import type { TaskId } from '../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { hasEffect, recordKinds } from '../workflows/step-kinds.ts';
import { isOutdatedHook } from '../failure-hooks/outdated-hooks.ts';
import { peekInMemory } from '../base/cold-tasks.ts';

export function mayBeUndoneByHook({ dueHooks, openHooks }: FleetState, { spec, hasHookStep }: Task): boolean {
  return hasHookStep === true || dueHooks.has(spec.id) || openHooks.has(spec.id);
}

/** Call when the hook of this task has ended. */
export function noteHookSteps(state: FleetState, hook: Task, id: TaskId): void {
  const { tasks, format } = state;
  const owner = format >= formatFor.hookSteps ? peekInMemory(state, id) : undefined;
  if (owner === undefined || owner.reduced !== undefined || isOutdatedHook(hook, owner)) return;
  if (hasBegunStep(hook)) present(tasks.get(id), 'task ', id).hasHookStep = true;
}

/** The one test of which steps count: those without `undo: false`. A step has no record until a try has ended, so an attempt that was cut off may have begun one. */
function hasBegunStep(hook: Task): boolean {
  const last = currentAttempt(hook);
  if (last === undefined) return false;
  const hasReported = last.end === 'completed' || last.end === 'failed' || last.end === 'suspended';
  if (!hasReported || (hook.cold?.values ?? 0) > 0) return true;
  const { step } = last.blame ?? {};
  if (step !== undefined && hook.durable?.saved.get(step)?.journal?.undo !== 'none') return true;
  return [...(hook.durable?.saved.values() ?? [])].some(
    ({ kind, journal }) =>
      journal?.undo !== 'none' &&
      (hasEffect(kind) || kind === recordKinds.try || kind === recordKinds.failure),
  );
}
