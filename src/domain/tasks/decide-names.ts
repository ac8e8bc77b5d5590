/** Submits a task that may have a name: it finds the holder, replaces it, or waits for its end. */
import { hasPendingUndos } from '../workflows/undos.ts';
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import { isFailedActor } from '../base/ended-tasks.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import type { DecidedValue } from '../base/stored-value.ts';
import { createTask, notBeforeOf } from './create-task.ts';
import type { TaskRequest } from './task-spec.ts';
import { emitCancelled } from './end-task.ts';
import {
  addressedByName,
  failedHolderText,
  holderOf,
  leavesNameUnused,
  nameRecordOf,
  nextNamed,
} from '../workflows/names.ts';
import { isStopping } from '../workflows/workflow-state.ts';
import { cancelOpen } from './cancel-task.ts';

/** The reason in the `task.cancelled` of a replaced task. The history finds it in entries of every release, so it must not change. */
export const REPLACED = 'replaced by a task of the same name';

/**
 * The task that a submit returns instead of creating this one. Without `once` it is open, and is not being cancelled: a new task waits
 * behind a cancelled holder, and further submits return that one.
 */
export function namesakeOf(state: FleetState, request: TaskRequest<DecidedValue>): Task | undefined {
  const { name, once, replaces } = request.options ?? {};
  if (once === true && name !== undefined) {
    const latest = addressedByName(state, request.type, name);
    return latest !== undefined && leavesNameUnused(state, latest) ? undefined : latest;
  }
  const holder = replaces === true ? undefined : holderOf(state, request);
  if (holder === undefined || isEnded(holder)) return undefined;
  if (!isLeaving(state, holder)) return holder;
  const next = nextNamed(state, request);
  if (next !== undefined && !isLeaving(state, next)) return next;
  // A task cannot wait for its approval and its name at once. `refusalOfName` refuses it, unless the same decision has cancelled the holder.
  return request.approval === null ? undefined : holder;
}

/** Whether the open task is being cancelled, or is about to be because its parent has given it up. */
function isLeaving(state: FleetState, task: Task): boolean {
  return isStopping(task) || state.orphans.has(task.spec.id);
}

export function refusalOfName(state: FleetState, request: TaskRequest<DecidedValue>): Refusal | null {
  if (request.options?.once === true) return null;
  const holder = holderOf(state, request);
  if (
    holder !== undefined &&
    !isEnded(holder) &&
    isLeaving(state, holder) &&
    namesakeOf(state, request) === holder
  )
    return refused(
      'CONFLICT',
      `task ${holder.spec.id} is being cancelled, and a task with approval cannot wait for its name; await its outcome, and submit again`,
    );
  if (holder?.status !== 'failed') return null;
  // A replaced task cannot be retried, so an actor's state or a run's undos would be lost.
  const isReplaced = request.options?.replaces === true && !isFailedActor(holder) && !hasPendingUndos(holder);
  return isReplaced ? null : refused('CONFLICT', failedHolderText(holder, holder.spec.options?.name));
}

/** Creates the task. An open holder of its name is cancelled if it has not begun or is a daemon. One that has begun or is overdue is awaited. */
export function createReplacing(context: DecisionContext, request: TaskRequest<DecidedValue>): TaskId {
  const holder = holderOf(context.state, request);
  const id = createNamed(context, request);
  if (holder?.daemon !== undefined && !isEnded(holder)) cancelOpen(context, holder, { reason: REPLACED });
  return id;
}

function createNamed(context: DecisionContext, request: TaskRequest<DecidedValue>): TaskId {
  const { state, at } = context;
  const record = nameRecordOf(state, request);
  const holder = holderOf(state, request);
  if (record === undefined || holder === undefined || isEnded(holder))
    return createTask(context, bounded(request, at, at));
  // Each replacement queues at the back, so an overdue task would never run behind a backlog. `burstAt` is that of `next`, if there is one.
  const dueAt = record.burstAt + (holder.spec.options?.maxDelayMs ?? Infinity);
  const isOverdue = record.next !== null || (holder.status === 'pending' && at >= dueAt);
  const hasBegun =
    holder.attempt > (holder.defaultedIn ?? 0) || holder.durable?.predecessor !== undefined || isOverdue;
  const queued = hasBegun ? ({ isQueued: true } as const) : {};
  const replaced = hasBegun ? nextNamed(state, request) : holder;
  if (replaced === undefined) return createTask(context, bounded(request, at, at), queued);
  emitCancelled(context, replaced, { reason: REPLACED });
  const { burstAt } = record;
  return createTask(context, bounded(request, at, burstAt), { ...queued, burstAt });
}

/** Shortens the delay so that it ends at most `maxDelayMs` after `burstAt`. */
function bounded(request: TaskRequest<DecidedValue>, at: number, burstAt: number): TaskRequest<DecidedValue> {
  const latest = burstAt + (request.options?.maxDelayMs ?? Infinity);
  return (notBeforeOf(request, at) ?? at) > latest ? { ...request, delayMs: null, runAt: latest } : request;
}
