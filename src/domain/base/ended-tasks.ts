/**
 * The queues in which ended tasks wait to be dropped, with their byte totals. Failed tasks have their own, and so
 * have runs.
 */
import { bytesWithGate, taskBytes } from './bytes.ts';
import { isEnded, savedCountOf, type FleetState, type Task } from './state.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { hasActorState } from './task-kind.ts';

/** The fields of `FleetState` that hold them. */
export const endedQueues = ['ended', 'failed', 'runs', 'failedRuns'] as const;
export type EndedQueue = (typeof endedQueues)[number];

/** Whether the task has a name or the state of a workflow, unlike a plain task. */
export function isRun({ spec, durable }: Task): boolean {
  return durable !== undefined || spec.options?.name !== undefined;
}

/** The size up to which an ended run is small: about fifteen steps with short results. Changing it needs a new ledger format. */
export const SMALL_RUN_BYTES = 2_048;

/**
 * Call when the task may have ended, while it counts in no total. Only a failed or unfinished task can be retried, so the mark is final.
 * Moving a small run to the value stream would cost a write, an
 * event and work on every replica, to save a few hundred bytes. So it is compressed where it is.
 */
export function markSmallRun({ format }: Pick<FleetState, 'format'>, task: Task): void {
  const mayBeSmall =
    task.endedAt !== null &&
    task.error === null &&
    (task.segments ?? task.unfinished) === undefined &&
    isRun(task);
  if (mayBeSmall && format >= introducedIn.smallRuns && taskBytes(task) <= SMALL_RUN_BYTES)
    task.isSmallRun = true;
}

/** Such a task stays until it is retried, cancelled or deleted. */
export function isFailedActor(task: Task): boolean {
  return task.status === 'failed' && hasActorState(task);
}

/** The field of `FleetState` that lists an ended task. */
type EndedList = EndedQueue | 'failedActors';

export function queueOf({ format }: Pick<FleetState, 'format'>, task: Task): EndedList {
  if (isFailedActor(task)) return 'failedActors';
  const isFailed = task.status === 'failed' && format >= introducedIn.failedRetention;
  if (isFailed)
    return format >= introducedIn.runRetention && hasProgressOrName(task) ? 'failedRuns' : 'failed';
  return format >= introducedIn.runRetention && isRun(task) ? 'runs' : 'ended';
}

/** A failed plain task can still get a mailbox, and must not change its queue when it does. */
function hasProgressOrName(task: Task): boolean {
  return (task.spec.options?.name ?? task.durable?.enteredAt) !== undefined || savedCountOf(task) > 0;
}

/** The bytes of the tasks in one queue. */
export function bytesIn({ bytes }: FleetState, queue: EndedQueue): number {
  return queue === 'ended' ? bytes.ended - bytes.failed - bytes.runs - bytes.failedRuns : bytes[queue];
}

/** Retention spares this many unfinished runs that need attention, and as many failed runs with pending undos. Changing it needs a new ledger format. */
const SPARED_RUNS_MAX = 1_000;

export function addEnded(state: FleetState, task: Task): void {
  const queue = queueOf(state, task);
  state[queue].add(task.spec.id);
  if (task.unfinished?.needsAttention === true && state.sparedRuns.size < SPARED_RUNS_MAX)
    state.sparedRuns.add(task.spec.id);
  if (
    queue === 'failedRuns' &&
    (task.durable?.pendingUndos ?? 0) > 0 &&
    state.sparedFailures.size < SPARED_RUNS_MAX
  )
    state.sparedFailures.add(task.spec.id);
  countBytes(state, queue, bytesWithGate(state, task));
}

/** Call before the task changes. */
export function removeEnded(state: FleetState, task: Task): void {
  const queue = queueOf(state, task);
  state[queue].delete(task.spec.id);
  if (task.unfinished !== undefined) state.sparedRuns.delete(task.spec.id);
  if (queue === 'failedRuns') state.sparedFailures.delete(task.spec.id);
  countBytes(state, queue, -bytesWithGate(state, task));
}

/** Call when a task's size has changed outside `applyTask`. */
export function addGrowth(state: FleetState, task: Task, bytes: number): void {
  state.bytes.kept += bytes;
  if (isEnded(task)) countBytes(state, queueOf(state, task), bytes);
}

export function countBytes(state: FleetState, queue: EndedList, bytes: number): void {
  if (queue === 'failedActors') return;
  state.bytes.ended += bytes;
  if (queue !== 'ended') state.bytes[queue] += bytes;
}
