/**
 * Which events an instance has ignored. Many requests share one snapshot, so the stored state lists them by number, as runs. A machine
 * that ignores nothing stores nothing.
 */
import type { ReadableState } from './instances.ts';

export type IgnoredRuns = NonNullable<ReadableState['ignored']>;

const RUNS_KEPT = 16;

export function withIgnored(runs: IgnoredRuns, number: number): IgnoredRuns {
  const last = runs.at(-1);
  return last?.[1] === number - 1
    ? [...runs.slice(0, -1), [last[0], number]]
    : [...runs.slice(1 - RUNS_KEPT), [number, number]];
}

/** Whether one more run could leave the message with this number before all that are kept. A batch that began with it must end then. */
export function isAboutToForget(runs: IgnoredRuns, number: number): boolean {
  return (runs.at(1 - RUNS_KEPT)?.[0] ?? 0) > number;
}

/** Undefined if the runs no longer reach back to the message. */
export function isIgnoredIn({ ignored = [] }: ReadableState, number: number): boolean | undefined {
  if (number < (ignored.at(-RUNS_KEPT)?.[0] ?? 0)) return undefined;
  return ignored.some(([first, last]) => first <= number && number <= last);
}
