/** Finds a schedule that does not get its work done: its runs fail, or its ticks are skipped. */
import { sumOf } from '../../lib/sum.ts';
import { holdsOf } from '../pauses/holds.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import { tickAfter, type Calendar } from './calendar.ts';
import { isPaused } from './decide-ticks.ts';
import { openRunsOf } from './open-runs.ts';
import { notableSkipOf } from './notable-skips.ts';
import type { Schedule, SkipCause } from './schedule.ts';
import { timeFor } from '../base/schedule-time.ts';
import { isBlocked, wouldOverlap } from './overlap.ts';

/** Fewer failures or skips in a row do not degrade the fleet. */
const STREAK_MIN = 3;
/** A short interval with a longer task skips ticks by design, so a task must have been open for this long. */
const OPEN_MS_MIN = 300_000;

/** A streak degrades the fleet, and any other trouble needs attention. */
export type ScheduleTrouble = { readonly since: number; readonly isStreak: boolean } & (
  | { readonly kind: 'failing'; readonly runs: number; readonly task: TaskId }
  | { readonly kind: 'blocked'; readonly cause: 'overlap'; readonly task: TaskId }
  | { readonly kind: 'late'; readonly ticks: number }
  | { readonly kind: 'skipped'; readonly cause: SkipCause; readonly isStreak: false }
);

/** The failed runs since the last one that completed, among those that are retained. */
export function failedInARow({ runs }: Schedule): number {
  const since = runs.slice(runs.findLastIndex(({ outcome }) => outcome === 'completed') + 1);
  return since.filter(({ outcome }) => outcome === 'failed').length;
}

/** The recorded skips since the last tick that got a task. */
export function skippedInARow({ runs, skips }: Schedule): number {
  const tickAt = runs.findLast(({ isManual }) => !isManual)?.tickAt ?? 0;
  return sumOf(skips, ({ firstAt, count }) => (firstAt > tickAt ? count : 0));
}

/** The gravest one. `at` is the current ledger time. A pause or a limit is deliberate, so the ticks that it costs are not trouble. */
export function troubleOf(
  state: FleetState,
  schedule: Schedule,
  at: number,
  calendar: Calendar,
): ScheduleTrouble | null {
  if (isPaused(state, schedule)) return null;
  if (wouldOverlap(state, schedule)) {
    const task = openRunsOf(state, schedule.name).reduce((a, b) => (a.ordinal < b.ordinal ? a : b));
    // A run began before its task if that is a successor.
    const { submittedAt } = schedule.runs.find((run) => run.task === task.spec.id) ?? task;
    const since = task.retriedAt ?? submittedAt;
    if (
      at - since >= OPEN_MS_MIN &&
      hasSkippedOften(state, schedule, at, calendar) &&
      !isHeld(state, task, at)
    )
      return { kind: 'blocked', cause: 'overlap', task: task.spec.id, since, isStreak: true };
  }
  const [failing, late] = [failureOf(schedule), latenessOf(schedule)];
  const streak = [failing, late].find((each) => each?.isStreak);
  if (streak) return streak;
  const skip = late === null ? notableSkipOf(state, schedule, at, calendar) : null;
  return skip === null
    ? (failing ?? late)
    : { kind: 'skipped', cause: skip.cause, since: skip.tickAt, isStreak: false };
}

function failureOf(schedule: Schedule): ScheduleTrouble | null {
  const [runs, last] = [
    failedInARow(schedule),
    schedule.runs.findLast(({ outcome }) => outcome === 'failed'),
  ];
  if (runs === 0 || last === undefined) return null;
  const since = last.endedAt ?? last.submittedAt;
  return { kind: 'failing', runs, task: last.task, since, isStreak: runs >= STREAK_MIN };
}

function latenessOf(schedule: Schedule): ScheduleTrouble | null {
  const last = schedule.skips.at(-1);
  if (last?.cause !== 'late' || last.lastAt <= (schedule.runs.at(-1)?.tickAt ?? 0)) return null;
  const ticks = skippedInARow(schedule);
  return { kind: 'late', ticks, since: last.lastAt, isStreak: ticks >= STREAK_MIN };
}

/** Evaluates only the first few of the skips that are not recorded yet, since there may be millions. */
function hasSkippedOften(state: FleetState, schedule: Schedule, at: number, calendar: Calendar): boolean {
  const { timing } = schedule;
  const now = timeFor(timing, state.serverClock, at);
  let tickAt = isBlocked(state, schedule) ? schedule.nextAt : null;
  for (let skipped = skippedInARow(schedule); skipped < STREAK_MIN; skipped += 1) {
    if (tickAt === null || tickAt > now) return false;
    tickAt = tickAfter(calendar, timing, tickAt, tickAt);
  }
  return true;
}

function isHeld(state: FleetState, task: Task, at: number): boolean {
  if (state.hold !== null) return true;
  if (task.status !== 'pending') return false;
  return pauseOfTask(state, task.spec) !== undefined || holdsOf(state, task, at).length > 0;
}
