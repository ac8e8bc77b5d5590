/** The tasks that are removed together with another one: the earlier tasks of its chain, its failure hooks, its refused messages, and the actors of a machine. */
import { ACTOR_SUFFIX, runningRoleOf } from '../base/actor-tasks.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { CompressedTask } from '../base/task-store.ts';
import { kindOf } from '../base/task-kind.ts';
import { isCold } from '../base/cold-tasks.ts';

/**
 * The ended tasks that hold copies of this one's data: its failure hooks, its refused messages, and the tasks of type `TYPE:actor` that ran the promises and
 * listeners of an instance.
 */
export function endedCompanionsOf({ tasks }: FleetState, task: Task): TaskId[] {
  const { spec, durable, hookedFailures } = task;
  if ((durable ?? hookedFailures) === undefined) return [];
  const isMachine = kindOf(task) === 'machine';
  return tasks.companionsOf(spec.id).flatMap((each) => {
    // An actor that was stored in format 3 has no role, and only the types tell it from a child that a workflow called.
    const isOwnActor =
      runningRoleOf(each.spec) !== undefined || (isMachine && each.spec.type === spec.type + ACTOR_SUFFIX);
    return (isOwnActor || (each.spec.failure ?? each.spec.refused) !== undefined) && isEnded(each)
      ? each.spec.id
      : [];
  });
}

/** Whether this is an actor that was stopped by its instance, and the instance is gone. It may have been running at the removal. */
export function isLeftBehind(state: FleetState, { spec, durable }: Task): boolean {
  if (spec.parent === undefined || durable?.cleanup === undefined) return false;
  return (
    runningRoleOf(spec) !== undefined && !isCold(state, spec.parent.id) && !state.tasks.has(spec.parent.id)
  );
}

/** For each of these tasks, the kept tasks of its chain, oldest first. The latest task of each chain must have ended, or be gone. */
export function keptChainsOf({ tasks }: FleetState, given: readonly Task[]): Task[][] {
  const chains = new Map<number, Task[]>();
  const incomplete = new Set<number>();
  for (const latest of given) {
    const chain = [latest];
    let { predecessor } = latest.durable ?? {};
    for (let task; predecessor !== undefined && (task = tasks.get(predecessor)) !== undefined;) {
      chain.push(task);
      predecessor = task.durable?.predecessor;
    }
    chains.set(chainOf(latest.spec.id), chain.reverse());
    if ((predecessor ?? latest.durable?.successor) !== undefined) incomplete.add(chainOf(latest.spec.id));
  }
  if (incomplete.size === 0) return [...chains.values()];
  // Retention may have dropped a task from the middle of a chain. The links end there, so one scan finds the rest by their ids.
  const idOf = (stored: Task | CompressedTask): TaskId =>
    stored instanceof CompressedTask ? stored.id : stored.spec.id;
  for (const key of incomplete) chains.set(key, []);
  for (const stored of tasks.heads((each) => each.endedAt !== null && incomplete.has(chainOf(idOf(each)))))
    getOrMake(chains, chainOf(idOf(stored)), () => []).push(tasks.get(idOf(stored)) as Task);
  return [...chains.values()];
}
