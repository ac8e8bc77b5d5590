/** How assignments and the passing of ledger time change the windows of rate limits. The windows count in `keptBytesMax`. */
import type { FleetState } from '../base/state.ts';
import { limitsOf, weightIn } from './limits.ts';
import { costOf, countedScopeOf, type Scoped } from './scopes.ts';
import { EMPTY_WINDOW, isExpired, windowBytes, withStart } from './window.ts';

/** Counts an assignment of the task in every rate limit that applies to it. */
export function recordStart(state: FleetState, task: Scoped): void {
  for (const { name, rate, windows } of limitsOf(state, task)) {
    if (rate === null) continue;
    const scope = countedScopeOf(name, task);
    const before = windows.get(scope);
    const after = withStart(before ?? EMPTY_WINDOW, rate.perMs, state.at, weightIn(rate, costOf(task)));
    windows.set(scope, after);
    state.bytes.kept += windowBytes(scope, after) - (before === undefined ? 0 : windowBytes(scope, before));
  }
}

/** Removes expired windows, once per period of each limit, so that idle groups take no memory. */
export function sweepWindows({ limits, bytes, at }: FleetState): void {
  for (const limit of limits.values()) {
    const { rate, windows } = limit;
    const perMs = rate?.perMs ?? limit.droppedPerMs;
    if (perMs === undefined || at < limit.sweepAt) continue;
    limit.sweepAt = at + perMs;
    for (const [scope, window] of windows) {
      if (!isExpired(window, perMs, at)) continue;
      windows.delete(scope);
      bytes.kept -= windowBytes(scope, window);
    }
  }
}
