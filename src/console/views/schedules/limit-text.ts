/** Descriptions of a limit and its use. */
import type { Limit } from '../../api/shapes.ts';
import { clock, count, duration, plural } from '../../parts/wording.ts';

export type LimitUse = NonNullable<Limit['groups']>['top'][number];

/** `2 at once and 100 starts per 1 min` */
export function ruleOf({ running, starts, per_ms: perMs, counts }: Limit): string {
  const parts = [];
  if (running !== null) parts.push(`${count(running)} at once`);
  if (starts !== null)
    parts.push(
      `${plural(starts, counts === 'tasks' ? 'task' : 'start')} per ${duration(perMs ?? 0).replace('.0 ', ' ')}`,
    );
  return parts.join(' and ');
}

/** The backlog, and how much capacity there is or when there will be some. `now` is ledger time. */
export function capacityTextOf({ running, starts }: Limit, use: LimitUse, now: number): string {
  const backlog = use.waiting === 0 ? '' : `${count(use.waiting)} waiting; `;
  if (use.room_at !== null && use.room_at > now) return `${backlog}room at ${clock(use.room_at, now)}`;
  if (use.active >= (running ?? Infinity)) return `${backlog}room when a task ends`;
  // The window has moved since the response.
  if (use.room_at !== null) return `${backlog}has room`;
  if (use.is_full) return `${backlog}the oldest costs more than the limit`;
  const capacity = Math.min((running ?? Infinity) - use.active, (starts ?? Infinity) - use.started);
  return `${backlog}room for ${count(capacity)}`;
}

export function groupsText({ total, full }: NonNullable<Limit['groups']>): string {
  if (total === 0) return 'no active groups';
  return `${plural(total, 'active group')}, ${full === 0 ? 'none' : count(full)} at the limit`;
}
