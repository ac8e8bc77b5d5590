/** A run as a row of the archive, and its way back into the state. */
import { assert, present } from '../../lib/assert.ts';
import type { RunRow, TaskRow } from '../archive/rows.ts';
import { taskBytes } from '../base/bytes.ts';
import { addEnded, markSmallRun } from '../base/ended-tasks.ts';
import { FORMAT_LATEST } from '../base/format-table.ts';
import { chainOf } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { keptUntil } from '../retention/decide-drops.ts';
import { firstIdOf } from '../workflows/chains.ts';
import { nameKeyOf, nameRecordOf } from '../workflows/names.ts';
import { taskIn, taskRow } from './task-rows.ts';

/** `task` must have no segments, so a cold run is read back first. */
export function rowOfRun(state: FleetState, task: Task): RunRow {
  assert(task.segments === undefined, 'a row refers to segments');
  const { id, type, options: { name, once } = {} } = task.spec;
  const [record, first, until] = [nameRecordOf(state, task.spec), firstIdOf(state, id), keptUntil(task)];
  return {
    kind: 'run',
    type,
    id,
    endedAt: present(task.endedAt, 'end of task ', id),
    task: taskRow(task),
    ...(until !== null && { keptUntil: until }),
    ...(name !== undefined && record?.latest === id && { named: { name, burstAt: record.burstAt } }),
    ...(first !== id && { first }),
    ...(once === true && { isOnce: once }),
    ...(task.reduced !== undefined && { isReduced: true }),
  };
}

/** A new object each time. Only the long logs of a cold task need a read. */
export function taskOfRow(row: TaskRow): Task {
  const task = taskIn(row.task, FORMAT_LATEST);
  if (row.kind === 'cold' && (row.segments?.length ?? 0) > 0) task.segments = row.segments;
  return task;
}

/** Adds the run to the state, with the records of its name and its chain. */
export function recallRun(state: FleetState, row: RunRow): void {
  const { id, type, named, first } = row;
  const { tasks, names, counts } = state;
  assert(!tasks.has(id), 'a task is both in memory and in the archive');
  const task = taskOfRow(row);
  markSmallRun(state, task);
  tasks.set(id, task);
  state.bytes.kept += taskBytes(task);
  addEnded(state, task);
  state.recalledRuns.set(id, { id, at: state.at });
  counts.tasks[task.status] += 1;
  counts.tasksByType.set(type, (counts.tasksByType.get(type) ?? 0) + 1);
  if (first !== undefined) state.chains.set(chainOf(id), { first, latest: id });
  if (named === undefined) return;
  const key = nameKeyOf(type, named.name);
  assert(!names.has(key), 'a name is both in memory and in the archive');
  names.set(key, { key, latest: id, next: null, burstAt: named.burstAt });
}
