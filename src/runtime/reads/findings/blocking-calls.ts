/** Finds calls that keep the other calls of their actors waiting. */
import { callLabel } from '../../../domain/workflows/current-call.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import type { Occurrence, WorkSight } from './finding.ts';
import { blockedActors } from '../statistics/blocked-actors.ts';

/** A call needs attention once another has waited for it this long. */
const BLOCKING_MS = 300_000;
const NAME_MAX = 60;

/** The longest first. The overview does not wait for the index, so there are none until that is built. */
export function blockingCalls({ catalog, at }: WorkSight): Occurrence[] {
  if (!catalog.buildDetails()) return [];
  return blockedActors(catalog, { before: at - BLOCKING_MS }).map(({ task, call, since, waiting }) => {
    const { id, type, options } = task.spec;
    const actor = `\`${type} ${truncated(options?.name ?? id, NAME_MAX)}\``;
    const label = callLabel({ ...call, type: call.type && truncated(call.type, NAME_MAX) });
    const detail = `${counted(waiting, 'call')} behind it; dropping it keeps the state`;
    return { subject: id, text: `${label} blocks ${actor}`, detail, since, id };
  });
}
