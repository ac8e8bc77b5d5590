/**
 * What it means for a `receive` with a record if a deployment has changed its options. The handler must not get what its code rules out:
 * null without a `timeoutMs`, or a message of another `type`.
 */
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Journal } from '../journal/journal.ts';
import type { MessageOf } from '../journal/mailbox.ts';

/** The record of a wait's beginning. */
export interface Waiting {
  readonly since: number;
  readonly until?: number;
}

/**
 * The ledger time at which an open wait times out. A deadline stays as it was recorded, unless the code no longer has one. An added one counts
 * from the wait's beginning. It does not turn down the `oldest` message, which was sent to a wait without a deadline.
 */
export function deadlineOf(
  { since, until }: Waiting,
  timeoutMs: number | undefined,
  oldest: () => MessageOf<'sent'> | undefined,
): number | undefined {
  if (timeoutMs === undefined) return undefined;
  return until ?? (oldest() === undefined ? since + timeoutMs : undefined);
}

/** Call when a wait gives its recorded outcome. Code that cannot expect that outcome may still go on from it as the run did, and is refused otherwise. */
export function checkRecordedEnd(
  { attempt, scopes }: Journal,
  name: string,
  { journal }: SavedValue,
  type: string | readonly string[] | undefined,
  timeoutMs: number | undefined,
): void {
  const { mark, message } = journal ?? {};
  let what: string;
  if (mark === 'timedOut' && timeoutMs === undefined)
    what = `receive ${name} has timed out, and gives null although it no longer has a timeoutMs`;
  else if (message !== undefined && type !== undefined && !isWanted(message.type, type))
    what = `receive ${name} has taken a message whose type it no longer waits for`;
  else return;
  attempt.warn(`${what}; guard that change with startVersion`, { isAboutReplay: true });
  scopes.handler.replay?.ruledOut(name, what);
}

export function isWanted(taken: string | null, type: string | readonly string[]): boolean {
  return typeof type === 'string' ? type === taken : taken !== null && type.includes(taken);
}
