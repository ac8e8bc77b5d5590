/** The wall clock of the servers in this process. Their rate windows and the lifetimes of their tokens follow it. */
import { onTestFinished, vi } from 'vitest';

/** Makes `Date` stand still at this time, until the next call or the end of the test. Timers and `performance.now()` run on. */
export function holdWallClock(at = Date.now()): void {
  vi.setSystemTime(at);
  onTestFinished(() => void vi.useRealTimers());
}
