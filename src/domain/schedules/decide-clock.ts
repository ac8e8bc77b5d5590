/** Records the NATS server's clock for cron schedules, so that they do not depend on the clock of any leader. */
import { present } from '../../lib/assert.ts';
import type { DecisionContext } from '../base/decision.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState } from '../base/state.ts';
import { isCron } from '../base/schedule-time.ts';

/** A reading within this distance of the recorded offset is not recorded. */
const DRIFT_MS_MAX = 250;
/** After a smaller step back, schedules wait for their next tick. After a larger one, they continue from the new time. */
const STEP_BACK_MS_MAX = 86_400_000;

/** Whether the recorded offset was read in this term. Until then no cron schedule ticks. */
export function isClockCurrent({ serverClock, term }: FleetState): boolean {
  return serverClock?.term === term;
}

/** Records the leader's latest reading, unless the recorded offset agrees with it. */
export function decideClock(context: DecisionContext): void {
  const { state, at, clockReading = null } = context;
  if (clockReading === null) return;
  const { lowMs, highMs } = clockReading;
  const recorded = isClockCurrent(state) ? state.serverClock?.offsetMs : undefined;
  if (recorded !== undefined && recorded >= lowMs - DRIFT_MS_MAX && recorded <= highMs + DRIFT_MS_MAX) return;
  const crons = [...state.schedules.values()].filter(({ timing }) => isCron(timing));
  const latestSeen = Math.max(
    recorded === undefined ? (state.serverClock?.readAt ?? 0) : at + recorded,
    ...crons.map(({ decidedUntil }) => decidedUntil),
  );
  const wentBackMs = latestSeen - (at + highMs);
  // The lower bound is recorded, so that a tick is never early.
  if (wentBackMs <= STEP_BACK_MS_MAX || crons.length === 0) {
    context.emit({ type: 'clock.read', offsetMs: lowMs });
    return;
  }
  const calendar = present(context.calendar, 'a calendar');
  const from = at + lowMs;
  context.mayBreak?.(crons.length * bytesInEntry.move);
  context.emit({ type: 'clock.read', offsetMs: lowMs, wentBackMs });
  for (const { name, timing, nextAt } of crons) {
    if (!isCron(timing)) continue;
    context.emit({ type: 'schedule.moved', id: name, from, nextAt: calendar.next(timing, from) ?? nextAt });
  }
}
