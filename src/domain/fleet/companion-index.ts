/**
 * The kept tasks of a machine's actors, of failure hooks and of refused messages, by the task that they belong to. A parent itself lists only its latest
 * children, and none while it is cold.
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import { ACTOR_SUFFIX } from '../base/actor-tasks.ts';
import { HOOK_SUFFIX } from '../base/failure-hook.ts';
import type { TaskId } from '../base/ids.ts';
import { REFUSED_SUFFIX } from '../base/refused-message.ts';
import type { Task } from '../base/state.ts';
import { CompressedTask } from '../base/task-store.ts';
import { decompressTask } from './compressed-tasks.ts';

export class CompanionIndex {
  readonly #byOwner = new Map<TaskId, Set<TaskId>>();

  of(owner: TaskId): TaskId[] {
    return [...(this.#byOwner.get(owner) ?? [])];
  }

  add(stored: Task | CompressedTask): void {
    const link = linkOf(stored);
    if (link !== undefined) getOrMake(this.#byOwner, link.owner, () => new Set()).add(link.id);
  }

  remove(stored: Task | CompressedTask): void {
    const link = linkOf(stored);
    if (link === undefined) return;
    const ids = this.#byOwner.get(link.owner);
    if (ids?.delete(link.id) === true && ids.size === 0) this.#byOwner.delete(link.owner);
  }
}

/** Decompresses nothing. */
export function mayBeCompanion(stored: Task | CompressedTask): boolean {
  if (!(stored instanceof CompressedTask)) return ownerOf(stored) !== undefined;
  const { type, hasOrigin } = stored.shape;
  return type.endsWith(hasOrigin ? ACTOR_SUFFIX : HOOK_SUFFIX) || type.endsWith(REFUSED_SUFFIX);
}

function ownerOf({ spec }: Task): TaskId | undefined {
  return spec.parent !== undefined && spec.type.endsWith(ACTOR_SUFFIX)
    ? spec.parent.id
    : (spec.failure ?? spec.refused)?.id;
}

function linkOf(stored: Task | CompressedTask): { readonly id: TaskId; readonly owner: TaskId } | undefined {
  if (!mayBeCompanion(stored)) return undefined;
  const task = stored instanceof CompressedTask ? decompressTask(stored) : stored;
  const owner = ownerOf(task);
  return owner === undefined ? undefined : { id: task.spec.id, owner };
}
