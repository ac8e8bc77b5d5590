/** A restored run may have finished after the backup, and its cleanup would then undo finished work. Only the operator can tell. */
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import { invalid } from '../base/errors.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { hasOpenDescendants, childrenOf } from '../workflows/descendants.ts';
import { isStopping } from '../workflows/workflow-state.ts';
import { cancelOpen, type CancelMode } from './cancel-task.ts';
import { cleanupTermsOf, owesCleanup } from './cleanup-terms.ts';
import { isCold, peekInMemory } from '../base/cold-tasks.ts';
import { latestIdOf } from '../workflows/chains.ts';

export interface CleanupChoice extends CancelMode {
  /** Asks for the cleanups in a fleet that a restore holds. Elsewhere they are the default. */
  readonly cleanup?: boolean | undefined;
}

/** Null if these tasks can be cancelled in this way. They are read only during a hold. */
export function refusalOfChoice(
  state: FleetState,
  tasks: Iterable<Task>,
  { force = false, cleanup = false }: CleanupChoice,
): Refusal | null {
  if (force && cleanup)
    return {
      kind: 'refused',
      problem: invalid([{ field: 'cleanup', message: 'cannot be combined with `force`' }]),
    };
  if (state.hold === null || force || cleanup) return null;
  for (const task of tasks)
    if (mayStartCleanup(state, task))
      return refused(
        'CONFLICT',
        `the fleet is held after a restore, and task ${task.spec.id} may have finished since the backup: cancel with \`force\` (\`--force\`) to undo nothing, or with \`cleanup\` (\`--cleanup\`) to undo its work`,
      );
  return null;
}

function mayStartCleanup(state: FleetState, task: Task): boolean {
  if (isEnded(task))
    return task.status === 'failed' && (owesCleanup(state, task) || hasOpenDescendants(state, task));
  return !isStopping(task) && (cleanupTermsOf(state, task) !== null || hasOpenDescendants(state, task));
}

/** During a hold, a forced cancellation reaches all descendants in one decision, so the cold ones are recalled first. */
export function refusalOfColdDescendants(
  context: DecisionContext,
  tasks: readonly TaskId[],
  { force }: CancelMode,
): Refusal | null {
  const { state } = context;
  if (state.hold === null || force !== true || state.coldTasks === 0) return null;
  const below = new Set<string>(tasks);
  // The iteration visits the additions.
  for (const id of below) {
    const task = peekInMemory(state, latestIdOf(state, id as TaskId));
    for (const child of task === undefined ? [] : childrenOf(task))
      if (child.kind === 'child') below.add(child.id);
  }
  const cold = [...below].filter((id) => isCold(state, id));
  return context.refusalOfArchived?.(() => cold.map((id) => ({ id }))) ?? null;
}

/** Runs a forced cancellation, and forces those of the descendants that it gives up, which would otherwise clean up. */
export function forcingDescendants<T>(context: DecisionContext, cancel: () => T): T {
  const { orphans, tasks } = context.state;
  const earlier = new Set(orphans);
  const result = cancel();
  // The iteration visits the orphans that it adds.
  for (const id of orphans) {
    const task = earlier.has(id) ? undefined : tasks.get(id as TaskId);
    if (task === undefined) continue;
    context.mayBreak?.();
    cancelOpen(context, task, context.asked, { force: true });
  }
  return result;
}
