/** The parts of the status that say how far history reaches. */
import type { FleetState } from '../../../domain/base/state.ts';
import type { StatusView } from '../../../wire/views/views.ts';

/** `at`: ledger time. */
export function reachView(state: FleetState, at: number): Pick<StatusView, 'history'> {
  const [first] = state.runs;
  const oldest = (first && state.tasks.head(first)?.endedAt) ?? Infinity;
  if (oldest === Infinity) return {};
  // Some runs may have outlasted a younger one. Only the time since the latest drop is complete.
  const since = Math.max(oldest, state.historyCut?.endedAt ?? oldest);
  return { history: { since, reachMs: Math.max(0, Math.round(at - since)) } };
}
