/** Finds a skipped tick that somebody should hear of at once, because the schedule will not make up for it soon. */
import { HOUR_MS } from '../../lib/duration.ts';
import { isCron, timeFor } from '../base/schedule-time.ts';
import type { FleetState } from '../base/state.ts';
import { tickAfter, type Calendar } from './calendar.ts';
import { isPaused } from './decide-ticks.ts';
import { isBlocked } from './overlap.ts';
import type { Schedule, SkipCause } from './schedule.ts';

export interface NotableSkip {
  /** In the clock of the schedule's ticks. */
  readonly tickAt: number;
  readonly cause: SkipCause;
}

/** The first tick skipped since the schedule last ran, if the tick after it is an hour or more later. `at` is the current ledger time. */
export function notableSkipOf(
  state: FleetState,
  schedule: Schedule,
  at: number,
  calendar: Calendar,
): NotableSkip | null {
  if (state.hold !== null || isPaused(state, schedule)) return null;
  const skip = recordedSkipOf(schedule) ?? undecidedSkipOf(state, schedule, at);
  const { timing } = schedule;
  if (skip === null || (isCron(timing) && calendar.problemsOf(timing).length > 0)) return null;
  const nextAt = tickAfter(calendar, timing, skip.tickAt, skip.tickAt) ?? Infinity;
  // A waiting tick is lost only when the next one takes its place.
  const isWaiting = schedule.hasWaitingTick === true && skip.tickAt === schedule.nextAt;
  if (isWaiting && nextAt > timeFor(timing, state.serverClock, at)) return null;
  return nextAt - skip.tickAt >= HOUR_MS ? skip : null;
}

function recordedSkipOf({ runs, skips }: Schedule): NotableSkip | null {
  // Missed ticks are recorded together with the run of the latest one, so only the run after that ends the notice.
  const skip = skips.find(
    ({ cause, lastAt }) => lastAt > (runs.at(cause === 'missed' ? -2 : -1)?.tickAt ?? 0),
  );
  return skip === undefined ? null : { tickAt: skip.firstAt, cause: skip.cause };
}

/** The ticks that an open task blocks are recorded only when that task ends. */
function undecidedSkipOf(state: FleetState, schedule: Schedule, at: number): NotableSkip | null {
  const { nextAt, timing } = schedule;
  const isSkipped =
    nextAt !== null && isBlocked(state, schedule) && nextAt < timeFor(timing, state.serverClock, at);
  return isSkipped ? { tickAt: nextAt, cause: 'overlap' } : null;
}
