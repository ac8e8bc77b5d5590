/**
 * Finds the tasks that an entry cancels or deletes, and who asked for it. The events name a task only by its id, and a deleted task is
 * not in the state afterwards, so its type and name come from the state before the entry. Nothing more is stored for the history, and
 * a name thus leaves the ledger together with its task.
 */
import { taskOf, type Asked, type Entry, type LedgerEvent } from '../../../domain/base/events.ts';
import { taskOfRow } from '../../../domain/fleet/archived-runs.ts';
import type { TaskRow } from '../../../domain/archive/rows.ts';
import { given } from '../../../domain/base/fields.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { isLeftBehind } from '../../../domain/retention/attached-tasks.ts';
import { REPLACED } from '../../../domain/tasks/decide-names.ts';
import { isStopping } from '../../../domain/workflows/workflow-state.ts';
import { isCancellation } from '../events/bulk-lines.ts';
import { nameOf } from '../events/task-lines.ts';
import { kindOf } from '../../../domain/base/task-kind.ts';

/** The cancellation or deletion of one task. Only a cancellation that no client requested has a `reason`. */
export interface Removal extends Asked {
  /** `descendants`: the task had failed, and only the tasks below it are cancelled. */
  readonly change: 'cancel' | 'descendants' | 'delete';
  /** Index of its first event in the entry. */
  readonly index: number;
  /** Counts the requests in the entry, so that the removals of one bulk change have the same number. */
  readonly request: number;
  readonly id: TaskId;
  readonly task: RemovedTask;
}

/** A copy of the facts that a row needs, since `apply` changes a task in place. */
export interface RemovedTask {
  readonly type: string;
  /** Its type with its name or target. */
  readonly title: string;
  readonly parent: TaskId | undefined;
  readonly hasName: boolean;
  /** An actor is not marked as one until it has run. Before that, it is a named task with messages. */
  readonly isInstance: boolean;
  readonly hasFailed: boolean;
  /** Who has cancelled it already, or null if it is not being cancelled. */
  readonly stoppedBy: Asked | null;
  /** Retention removes such a task with the event of a deletion, so that its bytes are erased too. */
  readonly isLeftBehind: boolean;
}

export type TasksBefore = ReadonlyMap<TaskId, RemovedTask>;

/** Call before the entry is applied. */
export function tasksBefore({ events }: Entry, state: FleetState): TasksBefore {
  const found = new Map<TaskId, RemovedTask>();
  const recalled = new Map<TaskId, TaskRow>();
  for (const event of events) {
    if (event.type === 'archive.recalled' && event.row.kind !== 'key') recalled.set(event.row.id, event.row);
    const id = removedBy(event);
    if (id === null) continue;
    const row = recalled.get(id);
    const task = row === undefined ? state.tasks.peek(id) : taskOfRow(row);
    if (task !== undefined) found.set(id, factsOf(state, task));
    else if (event.type === 'erasure.requested' && event.archivedType !== undefined)
      found.set(id, { ...unknownTask, type: event.archivedType, title: event.archivedType });
  }
  return found;
}

/** `state`: after the entry. A cancellation counts where it begins, since only those events say who asked. */
export function removalsIn({ events }: Entry, before: TasksBefore, state: FleetState): Removal[] {
  const removals = new Map<string, Removal>();
  let request = 0;
  events.forEach((event, index) => {
    if (event.type === 'request.accepted') request += 1;
    const id = removedBy(event);
    if (id === null) return;
    const task = before.get(id) ?? submittedMeanwhile(state, id);
    const change = changeOf(event, task);
    // A task that is cancelled itself takes its descendants along.
    if (change === null || (change === 'descendants' && removals.has(`cancel ${id}`))) return;
    const key = `${change} ${id}`;
    // A forced cancellation has two events, and only the second says who asked.
    const first = removals.get(key) ?? { change, index, request, id, task };
    removals.set(key, { ...askedIn(events, index), ...first });
  });
  return [...removals.values()].filter(({ reason, task }) => reason === undefined || task.isInstance);
}

function removedBy(event: LedgerEvent): TaskId | null {
  if (event.type === 'erasure.requested') return event.id as TaskId;
  return isCancellation(event) ? taskOf(event) : null;
}

/** Null for an event that only continues an earlier removal. */
function changeOf(event: LedgerEvent, task: RemovedTask): Removal['change'] | null {
  const { by } = event as Asked;
  if (event.type === 'erasure.requested') return task.isLeftBehind && by === undefined ? null : 'delete';
  if (event.type === 'task.descendantsCancelled') return task.hasFailed ? 'descendants' : null;
  // The end of a cleanup repeats who began it. Any other name is of someone who has cut the cancellation short.
  const isNew = task.stoppedBy === null || (by !== undefined && by !== task.stoppedBy.by);
  return isNew ? 'cancel' : null;
}

function askedIn(events: readonly LedgerEvent[], index: number): Asked {
  const { by, reason } = events[index] as Asked;
  if (reason !== REPLACED) return given({ by, reason });
  // The submit that replaces a task follows its cancellation.
  for (let next = index + 1; next < events.length; next += 1) {
    const event = events[next];
    if (event?.type === 'task.submitted') return given({ by: event.by, reason });
  }
  return { reason };
}

const unknownTask: RemovedTask = {
  type: 'task',
  title: 'a task',
  parent: undefined,
  hasName: false,
  isInstance: false,
  hasFailed: false,
  stoppedBy: null,
  isLeftBehind: false,
};

/** For a task that the entry itself has submitted. The entry may also have dropped it. */
function submittedMeanwhile(state: FleetState, id: TaskId): RemovedTask {
  const task = state.tasks.peek(id);
  return task === undefined ? unknownTask : { ...factsOf(state, task), stoppedBy: null };
}

function factsOf(state: FleetState, task: Task): RemovedTask {
  const { spec, durable, status } = task;
  const hasName = spec.options?.name !== undefined;
  const cleanup = durable?.cleanup;
  return {
    type: spec.type,
    title: nameOf(spec),
    parent: spec.parent?.id,
    hasName,
    isInstance: kindOf(task) === 'actor' || (hasName && (durable?.numbered ?? 0) > 0),
    hasFailed: status === 'failed',
    stoppedBy: isStopping(task) && cleanup?.expiry === undefined ? given({ by: cleanup?.by }) : null,
    isLeftBehind: isLeftBehind(state, task),
  };
}
