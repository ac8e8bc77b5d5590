/** The invariants of schedules, and the checks of a recorded ledger. Together they show that each tick has exactly one task or skip. */
import type { Feature, InvariantCheck } from '../base/feature.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import type { Entry, EventOf } from '../base/events.ts';
import { isEnded, type FleetState } from '../base/state.ts';
import { isPaused } from './decide-ticks.ts';
import { isBlocked, wouldOverlap } from './overlap.ts';

export function checkSchedules({ schedules, tasks, openRuns }: FleetState, check: InvariantCheck): void {
  for (const { name, nextAt, decidedUntil, openTask, lastTask, runs } of schedules.values()) {
    const what = `schedule ${name}`;
    check(nextAt === null || nextAt > decidedUntil, `${what}: its next tick has been decided`);
    const last = lastTask === null ? undefined : tasks.get(lastTask);
    const isOpen = last !== undefined && !isEnded(last);
    check(
      openTask === (isOpen ? lastTask : null),
      `${what}: its open task is recorded as ${String(openTask)}`,
    );
    for (const { task: id, tickAt, endedAt } of runs) {
      const task = tasks.get(id);
      const isRight =
        task === undefined ? endedAt !== null : task.spec.tick?.at === tickAt && task.endedAt === endedAt;
      check(isRight, `${what}: tick ${tickAt} does not match its task ${id}`);
    }
  }
  for (const [name, ids] of openRuns)
    for (const id of ids)
      check(tasks.get(id)?.endedAt === null, `schedule ${name}: task ${id} is wrongly listed as open`);
}

/** No two retained tasks have the same tick. Tick times may repeat once after the clock went back. */
export function checkTickTasks({ tasks, schedules, serverClock }: FleetState, check: InvariantCheck): void {
  const seen = new Set<string>();
  for (const { spec, submittedAt, durable } of tasks.values()) {
    const { tick } = spec;
    if (tick === undefined || tick.isManual || durable?.predecessor !== undefined) continue;
    if (
      submittedAt <= Math.max(serverClock?.wentBackAt ?? 0, schedules.get(tick.schedule)?.since ?? Infinity)
    )
      continue;
    const key = `tick ${tick.at} of schedule ${tick.schedule}`;
    check(!seen.has(key), `${key} has two tasks`);
    seen.add(key);
  }
}

export const scheduleHistory: NonNullable<Feature<'schedules'>['checkHistory']> = {
  'task.submitted': (_, { task: { id, tick }, predecessor }, { events }) => {
    if (tick === undefined || predecessor !== undefined) return null;
    const type = tick.isManual ? 'schedule.triggered' : 'schedule.ticked';
    const isRecorded = events.some((each) => each.type === type && each.task === id);
    return isRecorded ? null : `task ${id} of schedule ${tick.schedule} has no tick in its entry`;
  },
  'schedule.ticked': tickProblem,
  'schedule.skipped': ({ schedules }, { id, firstAt, lastAt, nextAt }) => {
    const isNext =
      schedules.get(id)?.nextAt === firstAt && lastAt >= firstAt && (nextAt ?? Infinity) > lastAt;
    return isNext ? null : `schedule ${id} skips from ${firstAt}, which is not its next tick`;
  },
};

function tickProblem(state: FleetState, event: EventOf<'schedule.ticked'>, { events }: Entry): string | null {
  const { id, tickAt, task, nextAt } = event;
  const schedule = state.schedules.get(id);
  const what = `tick ${tickAt} of schedule ${id}`;
  if (schedule?.nextAt !== tickAt || (nextAt ?? Infinity) <= tickAt)
    return `${what} is repeated or out of order`;
  if (isPaused(state, schedule)) return `${what} ran during a pause`;
  if (isBlocked(state, schedule)) return `${what} overlaps task ${String(schedule.openTask)}`;
  // A leader of format 3 may have looked only at the last task.
  if (state.format >= introducedIn.overlapOfAllRuns && wouldOverlap(state, schedule))
    return `${what} overlaps an earlier task`;
  const tasks = events.flatMap((each) => {
    const tick = each.type === 'task.submitted' ? each.task.tick : undefined;
    const isOwn =
      each.type === 'task.submitted' && tick?.schedule === id && tick.at === tickAt && !tick.isManual;
    return isOwn ? [each.task.id] : [];
  });
  return tasks.length === 1 && tasks[0] === task
    ? null
    : `${what} does not have exactly its own task in its entry`;
}
