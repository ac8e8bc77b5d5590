/** Cancelling or deleting an actor discards its state, so both need `force`. */
import { refused, type Refusal } from '../base/decision.ts';
import type { Task, TaskStatus } from '../base/state.ts';
import { hasActorState } from '../base/task-kind.ts';
import { firstCallOf } from '../workflows/current-call.ts';
import { isStopping } from '../workflows/workflow-state.ts';
import type { TaskChoice } from './filters.ts';

/** Whether a cancellation or deletion of such a task discards the state of an actor. One that has ended without a failure has none. */
export function holdsActorState(hasState: boolean, status: TaskStatus): boolean {
  return hasState && status !== 'completed' && status !== 'cancelled';
}

/** For a change without `force`. An actor that is being cancelled has nothing more to lose. */
export function refusalToDiscard(task: Task, change: 'cancel' | 'delete'): Refusal | null {
  if (!holdsActorState(hasActorState(task), task.status) || (task.status !== 'failed' && isStopping(task)))
    return null;
  const { id } = task.spec;
  const drop = `conclave retry ${id} --skip --call ${firstCallOf(task)?.number ?? 'N'} --dry-run`;
  return refused(
    'CONFLICT',
    `task ${id} is an actor, whose state would be discarded: to drop only a call, see what \`${drop}\` would lose; to ${change} the actor, pass force`,
  );
}

interface ActorChoice extends Pick<TaskChoice, 'type' | 'name' | 'tag' | 'group'> {
  readonly force?: boolean | undefined;
  readonly ids?: readonly string[] | undefined;
  readonly all?: true | undefined;
}

/**
 * Whether a bulk cancellation or deletion leaves out the actors that have a state or calls. A status or an age describes work, so even
 * with `force` the selection must also say whose.
 */
export function sparesActors({ force, ids, type, name, tag, group, all }: ActorChoice): boolean {
  return force !== true || (ids ?? type ?? name ?? tag ?? group ?? all) === undefined;
}
