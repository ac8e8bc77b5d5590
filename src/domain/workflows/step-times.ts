/**
 * How an event holds the duration and the end of a plain step, which is the most frequent record in a ledger. A time of day takes nine bytes,
 * so the end counts from the assignment of the attempt. With short names, both numbers take no more capacity than `tookMs` alone.
 */
import { introducedIn } from '../../migrations/old-formats.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import type { LoggedValue } from './workflows-model.ts';
import { isPackedPlainStep, isPlainStep } from './plain-steps.ts';
import type { DurableValue } from './workflow-state.ts';

/** Nothing is refused for the time of a step's end, so a fleet that cannot store it leaves it out. */
export function withPackedTimes({ format }: FleetState, task: Task, logged: LoggedValue): LoggedValue {
  if (logged.at === undefined) return logged;
  if (format >= introducedIn.recordedTimes && logged.tookMs !== undefined && isPlainStep(logged)) {
    const { name, kind, value } = logged;
    return { name, kind, value, ms: logged.tookMs, to: logged.at - originOf(task) } as LoggedValue;
  }
  const { at, ...untimed } = logged;
  if (format < introducedIn.recordedTimes) return untimed;
  const { tookMs, ...others } = untimed;
  return tookMs === undefined ? logged : Object.assign(others, { ms: tookMs, to: at - originOf(task) });
}

export function withUnpackedTimes(task: Task, logged: LoggedValue): LoggedValue {
  if (logged.to === undefined) return logged;
  const { ms = 0, to, ...others } = logged;
  return Object.assign(others, { tookMs: ms, at: originOf(task) + to });
}

/** A plain step as the state keeps it, or null for any other value. */
export function unpackedPlainStep(task: Task, logged: LoggedValue): (LoggedValue & DurableValue) | null {
  const { name, kind, value, ms = 0, to } = logged;
  if (to === undefined || kind !== 'step' || !isPackedPlainStep(logged)) return null;
  return { at: originOf(task) + to, name, kind, value, tookMs: ms };
}

export function tookMsOf({ tookMs, ms }: Pick<LoggedValue, 'tookMs' | 'ms'>): number | undefined {
  return tookMs ?? ms;
}

/** A whole number, so that a time in whole milliseconds comes back exactly. */
function originOf(task: Task): number {
  return Math.floor(currentAttempt(task)?.assignedAt ?? 0);
}
