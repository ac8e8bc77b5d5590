/**
 * Tick times. Cron expressions and time zones are evaluated by a `Calendar`, which the runtime passes in. Only decisions and views
 * use it: events record the resulting times, so replay depends on neither the cron library nor time zone data.
 */
import type { FieldProblem } from '../base/errors.ts';
import { isCron, type Cron, type Timing } from '../base/schedule-time.ts';

/** Consecutive ticks. */
export interface TickSpan {
  readonly count: number;
  readonly lastAt: number;
}

export interface Calendar {
  /** What is wrong with the expression or the zone. The other methods find no ticks for such a value. */
  problemsOf(cron: Cron): readonly FieldProblem[];
  /** The first tick later than `after`, or null if there is none. */
  next(cron: Cron, after: number): number | null;
  /** The ticks later than `after` and no later than `until`. If there are none, `lastAt` is `after`. */
  span(cron: Cron, after: number, until: number): TickSpan;
}

/** The bounds of server time minus ledger time, from one round trip to the NATS server. */
export interface ClockReading {
  readonly lowMs: number;
  readonly highMs: number;
}

/** The first tick later than `after`. `tickAt` is any tick of the schedule, and gives an interval its phase. */
export function tickAfter(calendar: Calendar, timing: Timing, tickAt: number, after: number): number | null {
  if (isCron(timing)) return calendar.next(timing, after);
  return tickAt + (Math.floor((after - tickAt) / timing.everyMs) + 1) * timing.everyMs;
}

/** The ticks from the one at `firstAt` up to `until`, inclusive. `until` must not be before `firstAt`. */
export function ticksFrom(calendar: Calendar, timing: Timing, firstAt: number, until: number): TickSpan {
  if (isCron(timing)) {
    const { count, lastAt } = calendar.span(timing, firstAt, until);
    return { count: count + 1, lastAt };
  }
  const more = Math.floor((until - firstAt) / timing.everyMs);
  return { count: more + 1, lastAt: firstAt + more * timing.everyMs };
}
