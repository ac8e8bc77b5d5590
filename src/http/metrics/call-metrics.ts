/** The metrics of actors' calls. They come from the counts in the state, so every server has the same, however long it has run. */
import type { FleetState } from '../../domain/base/state.ts';
import { sumOfTallies } from '../../domain/calls/method-counts.ts';
import { sumOf } from '../../lib/sum.ts';
import { metricList } from './metric-list.ts';
import type { Meter } from './metric-values.ts';

export function fillCalls(fleet: Meter, { methodCounts }: FleetState): void {
  const methods = Array.from(methodCounts.values(), ({ type, method, version, tallies }) => ({
    labels: { type, method, version: String(version) },
    ...sumOfTallies(tallies),
  }));
  fleet.setTotals(
    'conclave_actor_calls_total',
    methods.map(({ labels, calls }) => [labels, calls]),
  );
  fleet.setTotals(
    'conclave_actor_calls_rejected_total',
    methods.flatMap(({ labels, rejected, unawaited }) => [
      [{ ...labels, awaited: 'true' }, rejected - unawaited],
      [{ ...labels, awaited: 'false' }, unawaited],
    ]),
  );
  fleet.setHistogram(
    'conclave_actor_call_seconds',
    methods.map(({ labels, totalMs, durations }) => {
      const upTo = (seconds: number): number =>
        sumOf(durations, ([ms, calls]) => (ms / 1_000 <= seconds ? calls : 0));
      const buckets = metricList.conclave_actor_call_seconds.buckets.map(upTo);
      return { labels, buckets, sum: totalMs / 1_000, count: upTo(Infinity) };
    }),
  );
}
