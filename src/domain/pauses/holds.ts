/** Which limit holds a pending task, for explanations. */
import { duration } from '../../lib/duration.ts';
import type { FleetState, Task } from '../base/state.ts';
import { pauseOfTask } from './pauses.ts';
import { ruleText, type FleetLimit } from '../limits/limits-model.ts';
import {
  exceededLimitOf,
  isExceededBy,
  limitsOf,
  capacityAtIn,
  startedIn,
  weightIn,
} from '../limits/limits.ts';
import { RunningCounts } from '../limits/running-counts.ts';
import { costOf, countedScopeOf, scopesOf } from '../limits/scopes.ts';

export interface Hold {
  /** The limit's name. */
  readonly name: string;
  /** What is full: the name, or the task's group if the limit is that of a kind. */
  readonly scope: string;
  /** The part of the limit that has no capacity. */
  readonly kind: 'running' | 'starts';
  readonly used: number;
  readonly max: number;
  /** Ledger time at which the window has capacity, or null: for `running`, and if the task costs more than `max`. */
  readonly roomAt: number | null;
}

/**
 * The limits without capacity for the task, the one that holds it longest first. `rivals` are pending tasks that may have reserved a
 * window for their cost. Only the leader knows which has, so the task is held at least until the cheapest of those that must wait fits.
 * A caller that asks about several tasks passes `known`, so that the handlers are counted once.
 */
export function holdsOf(
  state: FleetState,
  task: Task,
  now: number,
  rivals: readonly Task[] = [],
  known?: RunningCounts,
): Hold[] {
  const limits = limitsOf(state, task.spec);
  if (limits.length === 0) return [];
  const counts = known ?? new RunningCounts(state);
  const holds: Hold[] = [];
  for (const limit of limits) {
    const { name, running, rate } = limit;
    const scope = countedScopeOf(name, task.spec);
    if (running !== null && counts.in(scope) >= running)
      holds.push({ name, scope, kind: 'running', used: counts.in(scope), max: running, roomAt: null });
    if (rate === null) continue;
    if (isExceededBy(limit, task.spec)) {
      const used = startedIn(limit, scope, now);
      holds.push({ name, scope, kind: 'starts', used, max: rate.starts, roomAt: null });
      continue;
    }
    const fitsAt = ({ spec }: Task): number =>
      capacityAtIn(limit, scope, now, Math.min(rate.starts, costOf(spec)));
    const reservedUntil = rivals
      .filter(({ spec }) => costOf(spec) > 1 && scopesOf(spec).includes(scope))
      .filter(({ spec }) => (pauseOfTask(state, spec) ?? exceededLimitOf(state, spec)) === undefined)
      .map(fitsAt)
      .filter((at) => at > now);
    const roomAt = Math.max(fitsAt(task), reservedUntil.length === 0 ? now : Math.min(...reservedUntil));
    if (roomAt > now)
      holds.push({
        name,
        scope,
        kind: 'starts',
        used: startedIn(limit, scope, now),
        max: rate.starts,
        roomAt,
      });
  }
  const endOf = ({ kind, roomAt }: Hold): number => roomAt ?? (kind === 'running' ? now : Number.MAX_VALUE);
  return holds.sort((a, b) => endOf(b) - endOf(a));
}

/** Completes "waits: …". */
export function holdText({ limits }: FleetState, task: Task, hold: Hold, now: number): string {
  const { name, scope, used, roomAt } = hold;
  const limit = limits.get(name) as FleetLimit;
  const { running, rate } = limit;
  const who = scope === name ? '' : ` by ${scope}`;
  if (isExceededBy(limit, task.spec))
    return `its cost of ${costOf(task.spec)} exceeds the limit ${name} of ${ruleText({ running: null, rate })}${originText(limit, now)}`;
  if (roomAt === null)
    return `the limit ${name} of ${ruleText({ running, rate: null })} is reached${who}, with ${used} running; there is room when ${used > hold.max ? `${used - hold.max + 1} of them end` : 'one of them ends'}${originText(limit, now)}`;
  const cost = weightIn(rate, costOf(task.spec));
  const need =
    used + cost <= hold.max
      ? ', and a more costly task goes first'
      : cost === 1
        ? ''
        : `, and this task costs ${cost}`;
  return `the limit ${name} of ${ruleText({ running: null, rate })} is reached${who}, with ${used} used${need}; there is room in ${duration(roomAt - now)}${originText(limit, now)}`;
}

function originText({ since, by, reason }: FleetLimit, now: number): string {
  const who = by === undefined ? '' : ` by ${by}`;
  return `; the limit was set${who} ${duration(Math.max(0, now - since))} ago${reason === undefined ? '' : `: ${reason}`}`;
}
