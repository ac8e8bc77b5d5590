/** How events change the versions of a task. Below format 4, no event carries one. */
import { present } from '../../lib/assert.ts';
import { changeWorkflow } from '../workflows/apply-workflow.ts';
import { lowerMessages } from '../workflows/workflow-state.ts';
import { taskBytes } from '../base/bytes.ts';
import type { EventOf } from '../base/events.ts';
import type { FleetState, Task } from '../base/state.ts';
import { addGrowth } from '../base/ended-tasks.ts';
import { FIRST_VERSION, type TaskVersions } from './versions.ts';

function versionsOf({ versions, attempt }: Task): TaskVersions {
  const start = attempt === 0 ? null : FIRST_VERSION;
  return versions ?? { start, ran: FIRST_VERSION, ranBefore: FIRST_VERSION, loweredTo: null };
}

/**
 * Call before the attempt is counted. An assignment counts as a run, since a lost attempt may have had effects.
 *
 * After a rollback, `start` falls to the version that continues the task: that code omits the guarded steps, so later replays must too.
 */
export function noteAssigned(task: Task, version = FIRST_VERSION): void {
  if (version === FIRST_VERSION && task.versions === undefined) return;
  const { start, ran, loweredTo } = versionsOf(task);
  task.versions = {
    start: Math.min(start ?? version, version),
    ran: Math.max(ran, version),
    ranBefore: ran,
    loweredTo,
  };
}

/** The latest attempt did not know the stored state, and so did not run the task. */
export function noteDeclined(task: Task): void {
  if (task.versions !== undefined) task.versions = { ...task.versions, ran: task.versions.ranBefore };
}

/** The agent has handed the task back without running it, and has named the version that it needs. */
export function noteNeeded(task: Task, version: number): void {
  const versions = versionsOf(task);
  task.versions = { ...versions, start: task.attempt === 1 ? null : versions.start, ran: version };
}

/** The task begins again, so it gets a new start version. */
export function noteFresh(task: Task): void {
  task.versions = { ...versionsOf(task), start: null };
}

export function applyLowered(state: FleetState, { id, version }: EventOf<'task.lowered'>): void {
  const task = present(state.tasks.get(id), 'task ', id);
  const { start, ran, ranBefore, loweredTo } = versionsOf(task);
  const before = taskBytes(task);
  task.versions = {
    start,
    ran: Math.min(ran, version),
    ranBefore: Math.min(ranBefore, version),
    loweredTo: Math.min(loweredTo ?? version, version),
  };
  addGrowth(state, task, taskBytes(task) - before);
  if (task.durable !== undefined) changeWorkflow(state, task, (durable) => lowerMessages(durable, version));
}
