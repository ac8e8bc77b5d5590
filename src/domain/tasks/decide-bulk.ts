/**
 * Cancelling or retrying all tasks that somebody chose, SPEC T28: in steps, each of which is one decision. A step takes
 * the next tasks that can still be changed so, therefore steps are repeated until one finds fewer than it may take.
 */
import { accepted, refused, type DecisionContext, type Verdict } from '../model/decision.ts';
import { decideCancel, decideRetry } from './decide-tasks.ts';
import { idsIn, runsOf } from '../model/id-runs.ts';
import type { TaskId } from '../model/ids.ts';
import { keyLimitOf, rememberedKey, repeatOf, type NamedRequest } from '../keys/request-keys.ts';
import type { Task, TaskStatus } from '../model/state.ts';

/** Tasks that one step changes: with their proposals they fit into one entry. */
export const BULK_STEP_MAX = 1_000;

export type BulkChange = 'cancel' | 'retry';

/** Where a task has to stand. */
export const changeable: Readonly<Record<BulkChange, readonly TaskStatus[]>> = {
  cancel: ['awaiting_approval', 'scheduled', 'pending', 'assigned', 'running'],
  retry: ['failed'],
};

/**
 * Whether a task whose status fits can be changed. A task that was never approved has no attempt: to retry it would go
 * around the vote.
 */
export function canBeChanged({ attempt }: Task, change: BulkChange): boolean {
  return change === 'cancel' || attempt > 0;
}

/** `find`: at most `BULK_STEP_MAX` tasks that can be changed so. Answers how many were; a repeat is answered as before. */
export function decideBulk(
  context: DecisionContext,
  request: NamedRequest,
  { change, find }: { readonly change: BulkChange; readonly find: () => readonly TaskId[] },
): Verdict<number> {
  const repeat = repeatOf(context, request);
  if (repeat !== undefined) return 'kind' in repeat ? repeat : accepted(idsIn(repeat.tasks).length);
  const limit = keyLimitOf(context, request);
  if (limit !== null) return refused('LIMIT_REACHED', limit);
  const tasks = find();
  if (tasks.length === 0) return accepted(0);
  for (const id of tasks) {
    if (change === 'cancel') decideCancel(context, id);
    else decideRetry(context, id);
  }
  context.emit({ type: 'request.accepted', request: rememberedKey(context, request), tasks: runsOf(tasks) });
  return accepted(tasks.length);
}
