/**
 * What a task is. Code that treats the kinds differently switches over `kindOf` without a default, so that the compiler names every such
 * place.
 */
import type { Task } from './state.ts';
import type { TaskKind } from './statuses.ts';

type Kinded = Pick<Task, 'spec' | 'durable' | 'kind'>;

/** A bare handler, or a task that has had no assignment in format 11, counts as a workflow if it has any durable state. */
export function kindOf(task: Kinded): TaskKind {
  return certainKindOf(task) ?? (task.durable === undefined ? 'plain' : 'workflow');
}

/** What the task has stored wins over an announcement, since a deployment may redefine its type. */
export function certainKindOf({ spec, durable, kind }: Kinded): TaskKind | undefined {
  if (durable?.isActor === true) return 'actor';
  if (spec.parent?.actor === 'machine') return 'machine';
  if (durable === undefined) return kind;
  if (durable.states.length > 0 || durable.saved.get('machine')?.kind === 'machine') return 'machine';
  return durable.call === undefined ? kind : 'actor';
}

/** Like `kindOf`, while these changes are decided. A bare handler first says with them that it is an actor. */
export function isActorWith(task: Kinded, changes: { readonly isActor?: true }): boolean {
  return changes.isActor === true || kindOf(task) === 'actor';
}

/** An actor is protected from expiry, retention and cancellation only once it has a state to lose. */
export function hasActorState({ durable }: Pick<Task, 'durable'>): boolean {
  return durable?.isActor === true;
}
