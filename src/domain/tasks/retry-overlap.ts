/** A retry that forgets a call runs it again at once, while the earlier children may still be working or cleaning up. */
import { namesAndRest } from '../../lib/name-list.ts';
import type { Discards } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { cleanupTermsOf } from './cleanup-terms.ts';
import { latestOf } from '../workflows/chains.ts';
import { childrenOf } from '../workflows/descendants.ts';
import { mayBeRunning } from '../workflows/failed-children.ts';
import { forgottenBy, isForgottenKey } from '../workflows/forgetting.ts';
import type { Child } from '../workflows/workflow-state.ts';
import { isCold } from '../base/cold-tasks.ts';

const TASKS_NAMED = 5;

/** One warning that names those descendants, or none. */
export function overlapWarningsOf(state: FleetState, task: Task, discards: Discards): string[] {
  if (task.durable === undefined) return [];
  const { saved } = task.durable;
  const forgotten = forgottenBy(saved, discards);
  const children = childrenOf(task).filter(
    ({ key }) => discards.fresh === true || isForgottenKey(key, forgotten, saved),
  );
  const names = slowToStop(state, children).map(({ type, id }) => `${type} ${id}`);
  if (names.length === 0) return [];
  return [
    `task ${task.spec.id} runs again without waiting for earlier descendants, whose work or cleanup may undo what it repeats: ${namesAndRest(names, names.length, TASKS_NAMED)}; to avoid that, cancel them and let them end before a retry`,
  ];
}

/** The open tasks in these subtrees that a cancellation does not end at once. A task may end before its children have. */
function slowToStop(state: FleetState, children: readonly Child[]): Pick<Child, 'type' | 'id'>[] {
  return children.flatMap(({ kind, id, type, status }) => {
    // Only its row says whether it has a cleanup.
    if (kind === 'child' && isCold(state, id)) return [{ type, id }];
    // Completed children are left out, since a wide tree would have to be decompressed task by task.
    const task = kind === 'child' && status !== 'completed' ? latestOf(state, id as TaskId) : undefined;
    if (task === undefined) return [];
    const below = slowToStop(state, childrenOf(task));
    const isSlow = !isEnded(task) && (cleanupTermsOf(state, task) !== null || mayBeRunning(task));
    return isSlow ? [task.spec, ...below] : below;
  });
}
