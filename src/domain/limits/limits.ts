/** Which limits apply to a task, and when their windows have capacity. */
import type { FleetLimit, LimitRule, LimitState, Rate } from './limits-model.ts';
import { costOf, scopesOf, type Scoped } from './scopes.ts';
import { EMPTY_WINDOW, fitsAt, usedIn } from './window.ts';

type Limited = Pick<LimitState, 'limits'>;

export function limitsOf({ limits }: Limited, task: Scoped): FleetLimit[] {
  const found: FleetLimit[] = [];
  if (limits.size === 0) return found;
  for (const scope of scopesOf(task)) {
    const limit = limits.get(scope);
    if (limit !== undefined) found.push(limit);
  }
  return found;
}

/** What one start of a task with this cost uses of the rate. */
export function weightIn(rate: Rate | null, cost: number): number {
  return rate?.counts === 'tasks' ? 1 : cost;
}

/** A rate limit that the task's cost exceeds even when its window is empty. */
export function exceededLimitOf(state: Limited, task: Scoped): FleetLimit | undefined {
  return limitsOf(state, task).find((limit) => isExceededBy(limit, task));
}

export function isExceededBy({ rate }: LimitRule, task: Scoped): boolean {
  return rate !== null && rate.starts < weightIn(rate, costOf(task));
}

/** When the limit's window for the scope `counted` has capacity for a task of this cost: `now` if it has, and Infinity if it never will. */
export function capacityAtIn(
  { rate, windows }: FleetLimit,
  counted: string,
  now: number,
  cost: number,
): number {
  return rate === null ? now : fitsAt(windows.get(counted) ?? EMPTY_WINDOW, rate, now, weightIn(rate, cost));
}

/** The cost in the limit's window for the scope `counted`. */
export function startedIn({ rate, windows }: FleetLimit, counted: string, now: number): number {
  return rate === null ? 0 : usedIn(windows.get(counted) ?? EMPTY_WINDOW, rate.perMs, now);
}
