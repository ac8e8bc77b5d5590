/** The rows of "needs attention" for calls that keep the other calls of their actors waiting. Nothing drops such a call by itself. */
import { callLabel, callsOf, currentCallOf } from '../../../domain/workflows/current-call.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import type { Catalog } from '../indexes/catalog.ts';

/** A call needs attention once another has waited for it this long. */
const BLOCKING_MS = 300_000;
/** Actors that are examined, from those that have been blocked longest. */
const EXAMINED_MAX = 1_000;
const NAME_MAX = 60;

/** The longest first. `at`: ledger time. The overview does not wait for the index, so there are none until that is built. */
export function blockingCalls(catalog: Catalog, at: number): OverviewView['attention'][number][] {
  if (!catalog.buildDetails()) return [];
  const rows = [];
  let examined = 0;
  for (const ordinal of catalog.details.blockedActors) {
    if ((examined += 1) > EXAMINED_MAX) break;
    const task = catalog.taskAt(ordinal);
    const [current, [, next]] = [currentCallOf(task), callsOf(task)];
    if (current === null || next === undefined || at - Math.max(current.since, next.at) < BLOCKING_MS)
      continue;
    const { call, since, waiting } = current;
    const { id, type, options } = task.spec;
    const actor = `\`${type} ${truncated(options?.name ?? id, NAME_MAX)}\``;
    const label = callLabel({ ...call, type: call.type && truncated(call.type, NAME_MAX) });
    const detail = `${counted(waiting, 'call')} behind it; dropping it keeps the state`;
    rows.push({ kind: 'stuck', text: `${label} blocks ${actor}`, detail, since, view: 'tasks', id } as const);
  }
  return rows.sort((a, b) => a.since - b.since);
}
