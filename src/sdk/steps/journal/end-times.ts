/** The time of an outcome, as `now()` counts it. A new outcome must get the time that a replay will find in its record. */
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { OrderedEnd } from './new-ends.ts';

/**
 * A message counts from its arrival, also if its wait began later. That beginning may not be stored when the next step runs, so another
 * attempt could give it another time. Returns 0 if the record has no time.
 */
export function recordedTimeOf({ journal, tookMs = 0, at = 0 }: SavedValue): number {
  if (journal === undefined) return at;
  return journal.message?.at ?? (journal.startedAt === undefined ? 0 : journal.startedAt + tookMs);
}

export function newTimeOf({ operation: { startedAt }, end: { record }, at }: OrderedEnd): number {
  return record === null ? at : (record.message?.at ?? startedAt + Math.max(0, at - startedAt));
}
