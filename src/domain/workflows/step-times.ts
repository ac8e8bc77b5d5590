/**
 * How an event holds the duration and the end of a plain step, which is the most frequent record in a ledger. A time of day takes nine bytes,
 * so the end counts from the assignment of the attempt. With short names, both numbers take no more capacity than `tookMs` alone.
 */
import { formatFor } from '../base/format-table.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import type { LoggedValue } from './workflows-model.ts';

/** Nothing is refused for the time of a step's end, so a fleet that cannot store it leaves it out. */
export function withPackedTimes({ format }: FleetState, task: Task, logged: LoggedValue): LoggedValue {
  if (logged.at === undefined) return logged;
  const { at, ...untimed } = logged;
  if (format < formatFor.recordedTimes) return untimed;
  const { tookMs, ...others } = untimed;
  return tookMs === undefined ? logged : Object.assign(others, { ms: tookMs, to: at - originOf(task) });
}

export function withUnpackedTimes(task: Task, logged: LoggedValue): LoggedValue {
  if (logged.to === undefined) return logged;
  const { ms = 0, to, ...others } = logged;
  return Object.assign(others, { tookMs: ms, at: originOf(task) + to });
}

export function tookMsOf({ tookMs, ms }: LoggedValue): number | undefined {
  return tookMs ?? ms;
}

/** A whole number, so that a time in whole milliseconds comes back exactly. */
function originOf(task: Task): number {
  return Math.floor(currentAttempt(task)?.assignedAt ?? 0);
}
