/**
 * The metrics by task type. They are gauges over the last five minutes rather than counters: those would restart with the server,
 * and would keep a series for every type that ever existed.
 */
import type { TypeView } from '../../wire/views/task-types.ts';
import type { MetricNamesOf } from './metric-list.ts';

const seconds = (ms: number | undefined): number | null => (ms === undefined ? null : ms / 1_000);

/** Null leaves the type's series out. */
const readers = {
  conclave_type_completed_per_second: ({ completedPerMinute }) => completedPerMinute / 60,
  conclave_type_failed_per_second: ({ failedPerMinute }) => failedPerMinute / 60,
  conclave_type_failed_tasks: ({ failed }) => failed,
  conclave_type_failed_ratio: ({ failed, completed }) => (failed === 0 ? 0 : failed / (failed + completed)),
  conclave_type_waiting_p50_seconds: ({ waitingMs }) => seconds(waitingMs?.p50),
  conclave_type_waiting_p95_seconds: ({ waitingMs }) => seconds(waitingMs?.p95),
  conclave_type_run_p50_seconds: ({ runMs }) => seconds(runMs?.p50),
  conclave_type_run_p95_seconds: ({ runMs }) => seconds(runMs?.p95),
} satisfies Partial<Record<MetricNamesOf<'gauge'>, (type: TypeView) => number | null>>;

type Series = readonly (readonly [type: string, value: number])[];

export function typeSeries(types: readonly TypeView[]): (readonly [keyof typeof readers, Series])[] {
  return Object.entries(readers).map(([name, read]) => [
    name as keyof typeof readers,
    types.flatMap((each): Series => {
      const value = read(each);
      return value === null ? [] : [[each.type, value]];
    }),
  ]);
}
