/** An instance's list of timers. The functions never change the list that they are given. */
import type { AnyEventObject } from 'xstate';
import { asSent } from '../sdk/tasks/standard-schema.ts';
import type { DurableChart } from './chart.ts';
import type { StoredTimer } from './stored.ts';
import { SAVED_VALUE_BYTES_MAX } from '../domain/base/workflow-bounds.ts';
import { ConclaveError } from '../domain/base/errors.ts';

type Timers = readonly StoredTimer[];

/** The parameters of XState's delayed `raise`, into which it also compiles `after`. */
export interface DelayedRaise {
  readonly event: AnyEventObject;
  readonly id?: string | undefined;
  readonly delay: number;
}

/** The last time that a `Date` can hold. An infinite delay ends here. */
const TIME_MAX = 8.64e15;
/** A stored timer takes at least 40 bytes, so more would never fit into the stored state. */
const TIMERS_MAX = Math.floor(SAVED_VALUE_BYTES_MAX / 40);

/** Like `setTimeout`, a timer waits at least a millisecond, so it comes after every message that was stored before it was set. */
export function withTimer(chart: DurableChart, timers: Timers, raise: DelayedRaise, now: number): Timers {
  if (timers.length >= TIMERS_MAX)
    throw new ConclaveError(
      'TOO_LARGE',
      `the instance has more timers than fit into its stored state of ${SAVED_VALUE_BYTES_MAX} bytes; keep the times in context, and set one timer for the earliest`,
    );
  const { id = '', event, delay } = raise;
  const at = Math.min(Math.ceil(now + (delay >= 1 ? delay : 1)), TIME_MAX);
  const after = chart.delays.get(id);
  const timer: StoredTimer =
    after === undefined
      ? {
          id,
          at,
          label: event.type,
          event: asSent(event, 'event') as AnyEventObject,
          ...(chart.handles(event.type) ? {} : { isUnhandled: true }),
        }
      : { id, at, label: after.label };
  return [...replaced(timers, id), timer];
}

export function withoutTimer(timers: Timers, id: string): Timers {
  return timers.filter((timer) => timer.id !== id || timer.isReplaced === true);
}

/** XState forgets an id when any timer that had it fires. */
export function afterFiring(timers: Timers, fired: StoredTimer): Timers {
  return replaced(
    timers.filter((timer) => timer !== fired),
    fired.id,
  );
}

/** Of timers with the same time, the one that was set first. */
export function earliest(timers: Timers): StoredTimer | undefined {
  let first: StoredTimer | undefined;
  for (const timer of timers) if (first === undefined || timer.at < first.at) first = timer;
  return first;
}

function replaced(timers: Timers, id: string): Timers {
  return id === '' || !timers.some((timer) => timer.id === id)
    ? timers
    : timers.map((timer) => (timer.id === id ? { ...timer, isReplaced: true } : timer));
}
