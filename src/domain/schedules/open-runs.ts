/**
 * The open tasks of each schedule: those of ticks, manual runs and retries, also from before the schedule was last removed. The
 * index follows from the tasks and is not stored, so it holds in every ledger format.
 */
import { present } from '../../lib/assert.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';

type Indexed = Pick<FleetState, 'tasks' | 'openRuns'>;

/** Call when a task has been submitted, has ended or has been retried manually. */
export function indexRun({ openRuns }: Indexed, { spec: { id, tick }, endedAt }: Task): void {
  if (tick === undefined) return;
  const ids = getOrMake(openRuns, tick.schedule, () => new Set<TaskId>());
  if (endedAt === null) ids.add(id);
  else ids.delete(id);
  if (ids.size === 0) openRuns.delete(tick.schedule);
}

/** Fills the index of a state that was restored from a snapshot. */
export function indexRuns(state: Indexed): void {
  for (const task of state.tasks.uncompressed()) indexRun(state, task);
}

/** In no particular order. */
export function openRunsOf({ openRuns, tasks }: Indexed, name: string): Task[] {
  return Array.from(openRuns.get(name) ?? [], (id) => present(tasks.get(id), 'task ', id));
}
