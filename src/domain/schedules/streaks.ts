/** Finds a schedule that does not get its work done: its runs keep failing, or its ticks keep being skipped. */
import { sumOf } from '../../lib/sum.ts';
import { holdsOf } from '../pauses/holds.ts';
import type { FleetState, Task } from '../base/state.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import { tickAfter, type Calendar } from './calendar.ts';
import { isPaused } from './decide-ticks.ts';
import { openRunsOf } from './open-runs.ts';
import type { Schedule } from './schedule.ts';
import { timeFor } from '../base/schedule-time.ts';
import { isBlocked, wouldOverlap } from './overlap.ts';

/** Fewer failures or skips in a row are not reported. */
const STREAK_MIN = 3;
/** A short interval with a longer task skips ticks by design, so a task must have been open for this long. */
const OPEN_MS_MIN = 300_000;

export type ScheduleStreak =
  | { readonly kind: 'failing'; readonly runs: number }
  | { readonly kind: 'blocked'; readonly task: Task; readonly openMs: number }
  | { readonly kind: 'late'; readonly ticks: number };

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

/** `at` is the current ledger time. A pause or a limit is deliberate, so the ticks that it costs are not trouble. */
export function streakOf(
  state: FleetState,
  schedule: Schedule,
  at: number,
  calendar: Calendar,
): ScheduleStreak | null {
  if (isPaused(state, schedule)) return null;
  if (wouldOverlap(state, schedule)) {
    const task = openRunsOf(state, schedule.name).reduce((a, b) => (a.ordinal < b.ordinal ? a : b));
    // A run began before its task if that is a successor.
    const { submittedAt } = schedule.runs.find((run) => run.task === task.spec.id) ?? task;
    const openMs = at - (task.retriedAt ?? submittedAt);
    if (openMs >= OPEN_MS_MIN && hasSkippedOften(state, schedule, at, calendar) && !isHeld(state, task, at))
      return { kind: 'blocked', task, openMs };
  }
  const runs = failedInARow(schedule);
  if (runs >= STREAK_MIN) return { kind: 'failing', runs };
  const last = schedule.skips.at(-1);
  const isLate = last?.cause === 'late' && last.lastAt > (schedule.runs.at(-1)?.tickAt ?? 0);
  const ticks = isLate ? skippedInARow(schedule) : 0;
  return ticks >= STREAK_MIN ? { kind: 'late', ticks } : null;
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
