/** Looks up tasks by their name. At most one task of a type holds a name: an open one, or a failed one that may still be retried, unless its payload was invalid. */
import { hasPendingUndos } from './undos.ts';
import type { TaskSpec } from '../base/events.ts';
import type { FleetState, Task } from '../base/state.ts';
import { isStopping } from './workflow-state.ts';
import type { NameRecord } from './workflows-model.ts';
import { hasActorState } from '../base/task-kind.ts';
import { noteMissed } from '../base/missed-lookups.ts';
import { wasNotApproved } from '../base/not-approved.ts';

type Named = Pick<TaskSpec, 'type' | 'options'>;
type NameState = Pick<FleetState, 'names' | 'tasks'>;

/** A type has no spaces, so the key is unambiguous. */
export function nameKeyOf(type: string, name: string): string {
  return `${type} ${name}`;
}

export function nameRecordOf({ names }: NameState, { type, options }: Named): NameRecord | undefined {
  return options?.name === undefined ? undefined : names.get(nameKeyOf(type, options.name));
}

/** The task that holds the name or, if none does, the last that held it and is still kept. */
export function latestNamed({ names, tasks }: NameState, type: string, name: string): Task | undefined {
  const record = names.get(nameKeyOf(type, name));
  if (record === undefined) noteMissed({ type, name });
  return record === undefined ? undefined : tasks.get(record.latest);
}

/** The task that waits for the end of the name's holder. */
export function nextNamed(state: NameState, named: Named): Task | undefined {
  const next = nameRecordOf(state, named)?.next ?? null;
  return next === null ? undefined : state.tasks.get(next);
}

/**
 * The task that a name means when it is read, cancelled or sent to. That is `latestNamed`, unless a submit has returned a task that waits
 * behind a cancelled holder. A task with `replaces` may have waited since before the cancellation, so it leaves the name to the holder.
 */
export function addressedByName(state: NameState, type: string, name: string): Task | undefined {
  const latest = latestNamed(state, type, name);
  return latest && addressedThrough(state, latest);
}

/** `addressedByName` for a caller that has the result of `latestNamed`. */
export function addressedThrough(state: NameState, latest: Task): Task {
  const next = isStopping(latest) ? nextNamed(state, latest.spec) : undefined;
  return next === undefined || next.spec.options?.replaces === true ? latest : next;
}

/** The task that holds the name of this task or request, if it has a name. */
export function holderOf(state: NameState, { type, options }: Named): Task | undefined {
  const task = options?.name === undefined ? undefined : latestNamed(state, type, options.name);
  return task === undefined || hasReleasedName(task) ? undefined : task;
}

export function hasReleasedName({ status, hasFreedName }: Task): boolean {
  return status === 'completed' || status === 'cancelled' || hasFreedName === true;
}

/** Whether `once` treats the name of this task, its latest, as new: every task that has had the name was refused for its payload. */
export function leavesNameUnused(state: NameState, task: Task): boolean {
  return task.hasFreedName === true && nameRecordOf(state, task.spec)?.wasUsed !== true;
}

/** Whether the task has a name that it does not hold: it waits for the holder's end, or it was replaced. */
export function lacksItsName(state: NameState, { spec }: Task): boolean {
  return spec.options?.name !== undefined && nameRecordOf(state, spec)?.latest !== spec.id;
}

export function noNamedTask(type: string, name: string): string {
  return `no task of type ${type} is named ${name}`;
}

/** `actor account alice (ID)` */
export function actorLabel(type: string, name: string, id: string): string {
  return `actor ${type} ${name} (${id})`;
}

/** Why a failed task's name cannot be used, and the remedies. A sender that has not given the `name` may not be allowed to read it. */
export function failedHolderText(task: Task, name: string | undefined): string {
  const { spec } = task;
  if (hasActorState(task)) {
    const actor = name === undefined ? `actor ${spec.id}` : actorLabel(spec.type, name, spec.id);
    return `${actor} has failed and keeps its state: fix the cause in its error and retry it, or drop only the failed call with \`conclave retry ${spec.id} --skip\``;
  }
  if (hasPendingUndos(task))
    return `task ${spec.id} has failed and keeps its name and its undos: retry it, or cancel it to run them`;
  const retry = wasNotApproved(task) || task.reduced !== undefined ? '' : 'retry it, or ';
  return `task ${spec.id} has failed and keeps its name: ${retry}submit a task with that name and replaces`;
}
