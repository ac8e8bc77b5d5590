/** The timeout and the signal of a client's wait for an instance or an answer. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { fullDuration } from '../../lib/duration.ts';
import type { Clock, TimerHandle } from '../../ports.ts';
import { duration } from '../options/option-values.ts';
import { untilAborted } from '../../lib/until-aborted.ts';

export interface WaitForOptions {
  /** How long to wait before throwing `TIMEOUT`. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait, which then throws the signal's reason. Default none. */
  readonly signal?: AbortSignal | undefined;
}

export const waitChecks = {
  timeoutMs: duration,
  signal: (value: unknown) => (isRecord(value) && 'aborted' in value ? null : 'must be an AbortSignal'),
};

/** A longer timer would fire early. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/**
 * Settles like `wait`, unless the timeout or the abort comes first. `wait` then has its signal aborted; it gets none if nothing limits
 * it. `timeoutText` gets the timeout, as in `5 s`.
 */
export function withinLimit<T>(
  clock: Clock,
  { timeoutMs = Infinity, signal }: WaitForOptions,
  timeoutText: (timeout: string) => string,
  wait: (signal?: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  if (timeoutMs === Infinity && signal === undefined) return wait();
  const stop = new AbortController();
  // A simulation that skips idle time advances only the ledger's clock.
  const timers = clock.ledgerClock ?? clock;
  let timer: TimerHandle | null = null;
  const expireIn = (ms: number): void => {
    const expire = (): void => {
      if (ms > TIMER_MS_MAX) expireIn(ms - TIMER_MS_MAX);
      else stop.abort(new ConclaveError('TIMEOUT', timeoutText(fullDuration(timeoutMs))));
    };
    timer = timers.setTimeout(expire, Math.min(ms, TIMER_MS_MAX));
  };
  const onAbort = (): void => stop.abort(signal?.reason);
  signal?.addEventListener('abort', onAbort);
  if (timeoutMs !== Infinity) expireIn(timeoutMs);
  return untilAborted(wait(stop.signal), stop.signal).finally(() => {
    signal?.removeEventListener('abort', onAbort);
    if (timer !== null) timers.clearTimeout(timer);
  });
}
