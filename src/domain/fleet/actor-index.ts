/** The kept tasks of actors, by their parent. A parent itself lists only its latest children, and none while it is cold. */
import { getOrMake } from '../../lib/get-or-make.ts';
import { ACTOR_SUFFIX } from '../base/actor-tasks.ts';
import type { TaskId } from '../base/ids.ts';
import type { Task } from '../base/state.ts';
import { CompressedTask } from '../base/task-store.ts';
import { decompressTask } from './compressed-tasks.ts';

export class ActorIndex {
  readonly #byParent = new Map<TaskId, Set<TaskId>>();

  of(parent: TaskId): TaskId[] {
    return [...(this.#byParent.get(parent) ?? [])];
  }

  add(stored: Task | CompressedTask): void {
    const spec = specOfActor(stored);
    if (spec?.parent !== undefined) getOrMake(this.#byParent, spec.parent.id, () => new Set()).add(spec.id);
  }

  remove(stored: Task | CompressedTask): void {
    const spec = specOfActor(stored);
    if (spec?.parent === undefined) return;
    const actors = this.#byParent.get(spec.parent.id);
    if (actors?.delete(spec.id) === true && actors.size === 0) this.#byParent.delete(spec.parent.id);
  }
}

export function hasActorType(stored: Task | CompressedTask): boolean {
  if (stored instanceof CompressedTask)
    return stored.shape.hasOrigin && stored.shape.type.endsWith(ACTOR_SUFFIX);
  return stored.spec.parent !== undefined && stored.spec.type.endsWith(ACTOR_SUFFIX);
}

function specOfActor(stored: Task | CompressedTask): Task['spec'] | undefined {
  if (!hasActorType(stored)) return undefined;
  return (stored instanceof CompressedTask ? decompressTask(stored) : stored).spec;
}
