/** The periods in which a fleet could decide nothing: NATS was down, or there was no leader. */
import { endOfOutage } from '../../../domain/incidents/incidents-model.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { DowntimeView } from '../../../wire/views/history.ts';

type Period = DowntimeView['periods'][number];

/** The periods that overlap the range and were recorded up to the entry `at`. */
export function downtimeOf(
  { terms, outages }: Pick<FleetState, 'terms' | 'outages'>,
  range: {
    readonly since?: number | undefined;
    readonly until?: number | undefined;
    readonly at?: number | undefined;
  },
): DowntimeView {
  const { since = -Infinity, until = Infinity, at = Infinity } = range;
  const parts = [
    ...outages
      .filter(({ sequence }) => sequence <= at)
      .map((each): Period => ({
        from: each.since,
        to: endOfOutage(each),
        outageMs: each.durationMs,
        term: null,
      })),
    // The fleet did not exist before its first term.
    ...terms
      .filter(({ term, sequence }) => term > 1 && sequence <= at)
      .map(({ term, startedAt, vacancyMs }): Period => ({
        from: startedAt - vacancyMs,
        to: startedAt,
        outageMs: 0,
        term,
      })),
  ].sort((a, b) => a.from - b.from);
  const periods = merged(parts).filter(({ from, to }) => to >= since && from <= until);
  const totalMs = sumOf(periods, ({ from, to }) => Math.min(to, until) - Math.max(from, since));
  return { totalMs: Math.max(0, Math.round(totalMs)), periods };
}

function merged(parts: readonly Period[]): Period[] {
  const periods: Period[] = [];
  for (const part of parts) {
    const last = periods.at(-1);
    if (last === undefined || part.from >= last.to) periods.push(part);
    else {
      const [to, outageMs] = [Math.max(last.to, part.to), last.outageMs + part.outageMs];
      periods[periods.length - 1] = { from: last.from, to, outageMs, term: part.term ?? last.term };
    }
  }
  return periods;
}
