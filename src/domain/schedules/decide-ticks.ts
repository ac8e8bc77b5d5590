/** Decides the ticks that are due: each gets one task, or is counted as skipped. */
import { present } from '../../lib/assert.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState } from '../base/state.ts';
import { refusalOfTask, submitTick } from '../tasks/decide-tasks.ts';
import { tickAfter, ticksFrom, type Calendar } from './calendar.ts';
import { isClockCurrent } from './decide-clock.ts';
import { SCHEDULE_PREFIX, type Schedule, type SkipCause } from './schedule.ts';
import { isCron, timeFor } from '../base/schedule-time.ts';
import type { Tick } from '../base/request-fields.ts';
import { given } from '../base/fields.ts';
import { seedOfTick } from '../step-keys/seeds.ts';
import { isBlocked, passableRunOf, wouldOverlap } from './overlap.ts';
import { betweenTriesSince, mayBeBetweenTries } from './retried-runs.ts';
import { defaultsBytesOf } from '../tasks/type-defaults.ts';

export function isPaused({ pauses }: FleetState, { name }: Schedule): boolean {
  return pauses.has(SCHEDULE_PREFIX + name);
}

/**
 * Ledger time at which the schedule has a tick to decide, or null if it waits for something else. It has no timer while its last
 * task is open, so all the ticks that it skips meanwhile become one event. The exception is a task that may be between tries.
 */
export function tickDueAt(state: FleetState, schedule: Schedule): number | null {
  const { nextAt, timing } = schedule;
  if (nextAt === null || isPaused(state, schedule)) return null;
  if (isBlocked(state, schedule) && !mayBeBetweenTries(state, schedule)) return null;
  if (isCron(timing) && !isClockCurrent(state)) return null;
  return nextAt - timeFor(timing, state.serverClock, 0);
}

/** If the fleet cannot take the task, or this process does not know the time zone, the tick stays due. */
export function decideTicks(context: DecisionContext, name: string): void {
  const { state, at } = context;
  const schedule = state.schedules.get(name);
  if (schedule === undefined || (tickDueAt(state, schedule) ?? Infinity) > at) return;
  const { timing, lateMs } = schedule;
  const calendar = calendarOf(context);
  if (isCron(timing) && calendar.problemsOf(timing).length > 0) return;
  const now = timeFor(timing, state.serverClock, at);
  if (isBlocked(state, schedule)) {
    skipOrDefer(context, schedule, now);
    return;
  }
  // The end of a task other than the last does not set `busyUntil`, so these ticks are skipped as they come.
  if (wouldOverlap(state, schedule)) {
    skipUntil(context, name, now, 'overlap');
    return;
  }
  // A tick at the very moment of the end finds the task ended.
  if (!schedule.overlap && schedule.hasWaitingTick !== true)
    skipUntil(context, name, Math.min(now, busyUntil(state, schedule) - 1), 'overlap');
  const firstAt = state.schedules.get(name)?.nextAt ?? Infinity;
  if (firstAt > now) return;
  const tickAt = ticksFrom(calendar, timing, firstAt, now).lastAt;
  if (lateMs !== null && now - tickAt > lateMs) {
    skipUntil(context, name, now, 'late');
    return;
  }
  if (refusalOfTask(context, schedule.task) !== null) return;
  skipUntil(context, name, tickAt - 1, schedule.hasWaitingTick === true ? 'overlap' : 'missed');
  const task = submitFor(context, schedule, { schedule: name, at: tickAt, isManual: false });
  const nextAt = tickAfter(calendar, timing, tickAt, tickAt);
  context.emit({ type: 'schedule.ticked', id: name, tickAt, task, nextAt });
}

/** Skips the due ticks that came before the open run was between tries. Any later one waits. */
function skipOrDefer(context: DecisionContext, schedule: Schedule, now: number): void {
  const { state } = context;
  const { name, timing } = schedule;
  const since = timeFor(timing, state.serverClock, betweenTriesSince(state, schedule));
  skipUntil(context, name, Math.min(now, since - 1), 'overlap');
  if ((state.schedules.get(name)?.nextAt ?? Infinity) <= now)
    context.emit({ type: 'schedule.deferred', id: name });
}

/** When the last run ended or diverged, in the clock of the ticks. */
function busyUntil(state: FleetState, schedule: Schedule): number {
  const since = passableRunOf(state, schedule)?.durable?.divergence?.since;
  return Math.max(
    schedule.busyUntil,
    since === undefined ? 0 : timeFor(schedule.timing, state.serverClock, since),
  );
}

/** Decides the due ticks, including those skipped for a task that is still open. Call before a change that would lose them. */
export function settleTicks(context: DecisionContext, name: string): void {
  const { state, at } = context;
  const schedule = state.schedules.get(name);
  if (schedule === undefined || isPaused(state, schedule) || state.hold !== null) return;
  if (isBlocked(state, schedule))
    skipUntil(context, name, timeFor(schedule.timing, state.serverClock, at), 'overlap');
  else decideTicks(context, name);
}

/** Starts a new entry if the task and its tick may not fit into the open one. */
export function submitFor(context: DecisionContext, schedule: Schedule, tick: Tick): TaskId {
  const { task } = schedule;
  const voterBytes = task.approval === null ? 0 : context.state.members.size * bytesInEntry.namedVoter;
  context.mayBreak?.(
    bytesInEntry.tick + schedule.bytes + voterBytes + defaultsBytesOf(context.state, task.type),
  );
  const keySeed = seedOfTick(context, tick, schedule.timing, task);
  return submitTick(context, { ...task, ...given({ keySeed }) }, tick);
}

export function calendarOf({ calendar }: DecisionContext): Calendar {
  return present(calendar, 'a calendar');
}

/** Skips the undecided ticks up to `until`, if there are any. */
function skipUntil(context: DecisionContext, name: string, until: number, cause: SkipCause): void {
  const { timing, nextAt: firstAt } = present(context.state.schedules.get(name), 'schedule ', name);
  const calendar = calendarOf(context);
  if (firstAt === null || firstAt > until || (isCron(timing) && calendar.problemsOf(timing).length > 0))
    return;
  const { count, lastAt } = ticksFrom(calendar, timing, firstAt, until);
  const nextAt = tickAfter(calendar, timing, lastAt, lastAt);
  context.emit({ type: 'schedule.skipped', id: name, cause, count, firstAt, lastAt, nextAt });
}
