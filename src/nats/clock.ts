/**
 * The real Clock: the process's monotonic clock and Node's timers. Timers keep the process alive, so they must be cleared on
 * shutdown.
 */
import type { Clock, TimerHandle } from '../ports.ts';

/** Node fires longer timeouts immediately, so they are clamped to this value and fire early. */
const timeoutMsMax = 2 ** 31 - 1;

const resolved = Promise.resolve();

export const realClock: Clock = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  setTimeout: (run, ms) =>
    // `setTimeout(0)` waits at least 1 ms; `setImmediate` waits only for pending I/O.
    ms <= 0 ? setImmediate(run) : setTimeout(run, Math.min(ms, timeoutMsMax)),
  // A tick that is queued from a microtask runs only when no microtask is left.
  afterMicrotasks: (run) => void resolved.then(() => process.nextTick(run)),
  clearTimeout: (timer) =>
    isTimeout(timer) ? clearTimeout(timer) : clearImmediate(timer as NodeJS.Immediate),
};

function isTimeout(timer: TimerHandle): timer is NodeJS.Timeout {
  return typeof timer === 'object' && 'refresh' in timer;
}
