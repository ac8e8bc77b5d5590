/**
 * When the open runs of a schedule without `overlap` keep it from ticking.
 *
 * One diverged run of a lenient type does not: it may wait for days, while new runs work on the new code. To keep the runs from
 * overlapping, it is not offered while a later run is open, and a tick waits for the answer to an offer.
 */
import type { LedgerEvent } from '../base/events.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { isDiverged } from '../workflows/workflow-state.ts';
import { openRunsOf } from './open-runs.ts';
import type { Schedule } from './schedule.ts';

function isPassable(task: Task): boolean {
  return isDiverged(task) && task.durable?.divergence?.isLenient === true;
}

/** The schedule's only open run, if that has diverged and is lenient. */
export function passableRunOf(state: FleetState, { name }: Schedule): Task | undefined {
  return state.openRuns.get(name)?.size === 1 ? openRunsOf(state, name).find(isPassable) : undefined;
}

/** Whether its ticks stay undecided, because its last task is open or a diverged run is being offered. */
export function isBlocked(state: FleetState, schedule: Schedule): boolean {
  if (schedule.overlap) return false;
  const passable = passableRunOf(state, schedule);
  return passable === undefined ? schedule.openTask !== null : passable.status !== 'suspended';
}

/** Whether an open task of the schedule keeps it from ticking. */
export function wouldOverlap(state: FleetState, schedule: Schedule): boolean {
  const { name, overlap } = schedule;
  return !overlap && state.openRuns.has(name) && passableRunOf(state, schedule)?.status !== 'suspended';
}

/** The latest open task that a new run of the schedule must not overlap, if any. */
export function overlappedRunOf(state: FleetState, schedule: Schedule): TaskId | undefined {
  if (!wouldOverlap(state, schedule)) return undefined;
  return openRunsOf(state, schedule.name).reduce((a, b) => (a.ordinal > b.ordinal ? a : b)).spec.id;
}

/** Whether this diverged task must not be offered now. */
export function awaitsLaterRun(state: FleetState, id: TaskId): boolean {
  const task = state.tasks.get(id);
  const name = task?.spec.tick?.schedule;
  if (task === undefined || name === undefined || state.schedules.get(name)?.overlap === true) return false;
  return isPassable(task) && openRunsOf(state, name).some(({ ordinal }) => ordinal > task.ordinal);
}

/** Whether the event can make `awaitsLaterRun` false for some task. */
export function mayFreePassedRun({ tasks, openRuns }: FleetState, event: LedgerEvent): boolean {
  if (event.type !== 'task.completed' && event.type !== 'task.failed' && event.type !== 'task.cancelled')
    return event.type === 'schedule.set';
  const tick = tasks.get(event.id)?.spec.tick;
  return tick !== undefined && openRuns.has(tick.schedule);
}
