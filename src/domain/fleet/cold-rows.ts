/** An idle task as a row of the archive, and its way back into the state. */
import { assert, present } from '../../lib/assert.ts';
import { sumOf } from '../../lib/sum.ts';
import type { ColdRow, ArchiveRow } from '../archive/rows.ts';
import { taskBytes } from '../base/bytes.ts';
import { isCold, setColdChain } from '../base/cold-tasks.ts';
import { given } from '../base/fields.ts';
import { chainOf, type TaskId } from '../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { addToCensus, removeFromCensus } from '../census/census.ts';
import { keyWindowOf } from '../keys/key-lifetimes.ts';
import { addKeyRecipient, removeKeyRecipient } from '../keys/key-recipients.ts';
import { delayedBytes, type DelayedMessage } from '../messages/messages-model.ts';
import { ownExpiryOf } from '../tasks/expiry.ts';
import { remindersKeyOf } from '../tasks/reminders.ts';
import { countColdParts, keptLogsOf, recallLogs } from '../values/cold-logs.ts';
import { countParts, type Segment } from '../values/segments.ts';
import { nameKeyOf, nameRecordOf } from '../workflows/names.ts';
import { taskOfRow } from './archived-runs.ts';
import { taskRow } from './task-rows.ts';
import { firstIdOf } from '../workflows/chains.ts';
import { neededVersion } from '../versions/task-versions.ts';
import { FIRST_VERSION } from '../versions/versions.ts';
import type { TaskError } from '../base/events.ts';
import { tellOwner } from '../workflows/apply-workflow.ts';

export const LOST_ROW: TaskError = {
  message: 'its data was lost with the value stream',
  code: 'LEDGER_BROKEN',
};

/**
 * `task` must have been read back, apart from the `segments` of its logs. Otherwise the row can only be compared with another.
 */
export function rowOfColdTask(state: FleetState, task: Task, segments: readonly Segment[] = []): ColdRow {
  const { id, type, options: { name } = {} } = task.spec;
  const { burstAt = 0, wasUsed } = nameRecordOf(state, task.spec) ?? {};
  const [dueAt, first] = [dueTimeOf(state, task), firstIdOf(state, id)];
  const reminders = state.backlogs.get(remindersKeyOf(state, id))?.messages.slice();
  const version = Math.max(neededVersion(task), ...(reminders ?? []).map(({ minVersion = 0 }) => minVersion));
  return {
    kind: 'cold',
    type,
    id,
    endedAt: currentAttempt(task)?.endedAt ?? task.submittedAt,
    task: taskRow(task),
    ...given({
      segments: segments.length > 0 ? segments : undefined,
      dueAt: dueAt === Infinity ? undefined : dueAt,
      named: name === undefined ? undefined : { name, burstAt, ...given({ wasUsed }) },
      parent: task.spec.parent?.id,
      first: first === id ? undefined : first,
      version: version > FIRST_VERSION ? version : undefined,
      reminders,
      keyWindowMs: keyWindowOf(state, id),
    }),
  };
}

/** A task in memory has its parent in memory, so that `apply` can tell the parent of its end. */
export function coldParentOf(state: FleetState, row: ArchiveRow): TaskId | undefined {
  return row.kind === 'cold' && row.parent !== undefined && isCold(state, row.parent)
    ? row.parent
    : undefined;
}

export function remindersOfRow({ reminders }: ColdRow): readonly DelayedMessage[] | undefined {
  return reminders as readonly DelayedMessage[] | undefined;
}

/** The ledger time of the first timer or reminder of a suspended task, or infinity. */
export function dueTimeOf(state: FleetState, task: Task): number {
  const reminder = state.backlogs.get(remindersKeyOf(state, task.spec.id))?.messages[0];
  return Math.min(task.dueAt ?? Infinity, ownExpiryOf(task) ?? Infinity, reminder?.dueAt ?? Infinity);
}

/**
 * Takes the task out of the state, with its name and reminders. `counts` goes on counting it. What others look up without a request stays:
 * its keys, the record of its chain, and that of a name with events.
 */
export function removeColdTask(state: FleetState, id: TaskId): void {
  const { tasks, backlogs, names, bytes } = state;
  const task = present(tasks.get(id), 'task ', id);
  assert(task.status === 'suspended', 'a task that is not suspended becomes a cold row');
  const reminders = backlogs.get(remindersKeyOf(state, id));
  bytes.kept -= taskBytes(task) + (reminders?.bytes ?? 0);
  if (reminders !== undefined) backlogs.delete(reminders.key);
  const name = nameRecordOf(state, task.spec);
  if (name !== undefined && name.series === undefined) names.delete(name.key);
  removeKeyRecipient(state, id);
  addToCensus(state, task);
  const kept = keptLogsOf(task);
  for (const segment of task.segments ?? [])
    if (kept.includes(segment)) countColdParts(state, segment.parts, 1);
    else countParts(state, segment.parts, -1);
  tasks.delete(id);
  setColdChain(state, chainOf(id), true);
}

export function recallColdTask(state: FleetState, row: ColdRow): void {
  const { id, type, named, keyWindowMs } = row;
  const reminders = remindersOfRow(row);
  const { tasks, backlogs, names, bytes } = state;
  assert(isCold(state, id), 'a recalled task was not cold');
  assert(coldParentOf(state, row) === undefined, 'a task is recalled before its parent');
  setColdChain(state, chainOf(id), false);
  const task = taskOfRow(row);
  if (row.segments !== undefined) {
    const intact = recallLogs(state, row.segments);
    task.segments = intact.length > 0 ? intact : undefined;
  }
  tasks.set(id, task);
  removeFromCensus(state, task);
  bytes.kept += taskBytes(task);
  if (keyWindowMs !== undefined) addKeyRecipient(state, id, keyWindowMs);
  if (reminders !== undefined) {
    const backlog = {
      key: remindersKeyOf(state, id),
      messages: [...reminders],
      bytes: sumOf(reminders, delayedBytes),
    };
    backlogs.set(backlog.key, backlog);
    bytes.kept += backlog.bytes;
  }
  tellOfLostChildren(state, task);
  if (named === undefined) return;
  const { name, ...record } = named;
  const key = nameKeyOf(type, name);
  const kept = names.getOrInsert(key, { key, latest: id, next: null, ...record });
  assert(kept.latest === id, 'the name of a cold task was given to another');
}

/** All children of a row were cold, and none is recalled before it. So one that is no longer cold was lost. */
function tellOfLostChildren(state: FleetState, { spec, durable }: Task): void {
  for (const { key, id } of durable?.children.values() ?? [])
    if (!isCold(state, id))
      tellOwner(state, spec.id, key, id, () => ({
        kind: 'child',
        id: id as TaskId,
        status: 'failed',
        error: LOST_ROW,
      }));
}
