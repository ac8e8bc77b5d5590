/** Finds the actors in which one call keeps others waiting. Nothing drops such a call by itself. */
import type { Task } from '../../../domain/base/state.ts';
import { callsOf, currentCallOf, type CurrentCall } from '../../../domain/workflows/current-call.ts';
import type { BlockingCall } from '../../../wire/views/explanation.ts';
import { BLOCKED_MS, BLOCKED_ROWS_MAX, type TypeSummary } from '../../../wire/views/type-summary.ts';
import type { Catalog } from '../indexes/catalog.ts';

/** Actors that are examined, from those that have been blocked longest. */
const EXAMINED_MAX = 1_000;

interface Wanted {
  /** Default: all types. */
  readonly type?: string;
  /** Ledger time since which another call must have waited for the current one. */
  readonly before: number;
}

/** The oldest call first. */
export function blockedActors(
  catalog: Catalog,
  { type, before }: Wanted,
): (CurrentCall & { readonly task: Task })[] {
  const found = [];
  let examined = 0;
  for (const [ordinal, own] of catalog.details.blockedActors) {
    if (own !== (type ?? own)) continue;
    if ((examined += 1) > EXAMINED_MAX) break;
    const task = catalog.taskAt(ordinal);
    const [current, [, next]] = [currentCallOf(task), callsOf(task)];
    if (current !== null && next !== undefined && Math.max(current.since, next.at) <= before)
      found.push({ ...current, task });
  }
  return found.sort((a, b) => a.since - b.since);
}

/** `now` is ledger time. */
export function blockedSummary(catalog: Catalog, type: string, now: number): Pick<TypeSummary, 'blocked'> {
  const all = blockedActors(catalog, { type, before: now - BLOCKED_MS });
  const actors = all.slice(0, BLOCKED_ROWS_MAX).map(({ task: { spec }, ...current }) => ({
    id: spec.id,
    name: spec.options?.name ?? null,
    call: blockingCallView(current),
  }));
  return all.length === 0 ? {} : { blocked: { total: all.length, actors } };
}

export function blockingCallView({ call, since, waiting }: CurrentCall): BlockingCall {
  return { number: call.number, method: call.type, since, waiting };
}
