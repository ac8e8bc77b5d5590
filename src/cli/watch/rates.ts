/** Per-second samples of the task counts over the last minutes. */
import type { StatusView } from '../../wire/views/views.ts';

export interface Rates {
  readonly completed: readonly number[];
  readonly failed: readonly number[];
  readonly waiting: readonly number[];
  readonly running: readonly number[];
}

/** More than any terminal is wide. */
const SECONDS_MAX = 600;

export const noRates: Rates = { completed: [], failed: [], waiting: [], running: [] };

export function withRatesOf(
  { tasks }: Pick<StatusView, 'tasks'>,
  { completed, failed, waiting, running }: Rates,
): Rates {
  const { byStatus: by, completedPerMinute, failedPerMinute } = tasks;
  const add = (values: readonly number[], value: number): number[] => [...values, value].slice(-SECONDS_MAX);
  return {
    completed: add(completed, completedPerMinute),
    failed: add(failed, failedPerMinute),
    waiting: add(waiting, by.pending + by.awaiting_approval),
    running: add(running, by.assigned + by.running + by.cancelling),
  };
}
