/** The metrics of limits. They are labelled by limit, of which there are at most 1,000, and never by group. */
import type { LimitView } from '../../wire/messages/limits.ts';

type Series = (readonly [string, number])[];

export function limitSeries(limits: readonly LimitView[]) {
  const series = (read: (limit: LimitView) => number | null): Series =>
    limits.flatMap((limit) => {
      const value = read(limit);
      return value === null ? [] : [[limit.name, value] as const];
    });
  return [
    ['conclave_limit_running', series(({ active }) => active)],
    ['conclave_limit_running_max', series(({ running }) => running)],
    ['conclave_limit_started', series(({ starts, started }) => (starts === null ? null : started))],
    ['conclave_limit_started_max', series(({ starts }) => starts)],
    ['conclave_limit_held_tasks', series(({ held }) => held)],
  ] as const;
}
