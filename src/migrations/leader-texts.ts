/** Facts that a leader of 0.10.0 gives only in words. A later leader sends each as a field beside its text. */
import type { AbortCause } from '../wire/messages/work.ts';

const abortCauses = new Map<string, AbortCause>([
  ['cancelled', 'cancelled'],
  ['not assigned to this agent any more', 'unassigned'],
  ['the call was dropped', 'abandoned'],
]);

export function abortCauseIn(reason: string): AbortCause {
  return abortCauses.get(reason) ?? 'other';
}

/** The incarnation that holds the id, from the message of `ID_TAKEN`. */
export function holderIn(message: string): string | undefined {
  return /held by incarnation (\S+),/.exec(message)?.[1];
}

/** Whether the obstacle in the reply to a probe of the value stream is a missing permission. */
export function isForbiddenIn(obstacle: string): boolean {
  return /permission|forbid|may not/i.test(obstacle);
}
