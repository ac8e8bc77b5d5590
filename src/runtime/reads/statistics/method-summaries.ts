/** The calls of each method of an actor's type, from the counts in the state. */
import type { FleetState } from '../../../domain/base/state.ts';
import { callsSince, sumOfTallies } from '../../../domain/calls/method-counts.ts';
import { TYPES_WINDOW_MS } from '../../../domain/tasks/durations.ts';
import type { MethodSummary, TypeSummaryQuery } from '../../../wire/views/type-summary.ts';
import { DurationHistogram, quantilesOf } from './type-statistics.ts';

/** `now` is ledger time. */
export function methodSummaries(
  { methodCounts }: FleetState,
  { type, onVersion }: TypeSummaryQuery,
  now: number,
): MethodSummary[] {
  return [...methodCounts.values()]
    .filter((each) => each.type === type && each.version === (onVersion ?? each.version))
    .sort((a, b) => b.version - a.version || (a.method < b.method ? -1 : 1))
    .map((counts) => {
      const { method, version, firstAt, lastAt, lastRejectedAt, tallies } = counts;
      const { calls, rejected, unawaited } = sumOfTallies(tallies);
      const latest = sumOfTallies(tallies.slice(1));
      const durations = new DurationHistogram();
      for (const [ms, count] of latest.durations) durations.add(ms, count);
      return {
        method,
        version,
        calls,
        rejected,
        unawaited,
        recent: callsSince(counts, now - TYPES_WINDOW_MS),
        rejectedShare: latest.rejected / latest.calls,
        durationMs: quantilesOf([durations]),
        firstAt,
        lastAt,
        lastRejectedAt,
      };
    });
}
