/**
 * Keeps an instance from staying behind for ever. If each event starts an actor that outlasts the gap to the next one, waiting for
 * those actors takes as long as the events took to come. While more events arrive, such an instance must stop waiting.
 */
import { ACTOR_WAIT_MS } from '../domain/base/actor-tasks.ts';
import type { MailboxMessage } from '../wire/messages/workflows.ts';
import { senderOf } from './agenda.ts';
import type { CatchUp, StoredMachine } from './stored.ts';

/** In each such period, the lag must shrink by `GAIN_MS`. */
const PERIOD_MS = 30_000;
const GAIN_MS = 3_000;
/** Unread events that may arrive in one period. It is far below what a mailbox holds. */
const NEW_EVENTS_MAX = 200;

/** What to store with this state at ledger time `now`. */
export function catchUpOf(
  before: CatchUp | undefined,
  { actors }: StoredMachine,
  now: number,
): CatchUp | undefined {
  const lagMs = actors.findLast(({ late }) => (late?.until ?? 0) > now)?.late?.lagMs;
  if (lagMs === undefined) return undefined;
  const isNewPeriod = before === undefined || wasInterrupted(before, now) || lagMs <= before.lagMs - GAIN_MS;
  return isNewPeriod ? { since: now, lagMs, seenAt: now } : { ...before, seenAt: now };
}

export function isFallingBehind(
  catchUp: CatchUp | undefined,
  messages: readonly MailboxMessage[],
  now: number,
): boolean {
  if (catchUp === undefined || wasInterrupted(catchUp, now)) return false;
  const arrived = messages.filter((each) => each.at > catchUp.since && senderOf(each) === undefined).length;
  return arrived > (now - catchUp.since > PERIOD_MS ? 0 : NEW_EVENTS_MAX);
}

/** No wait is this long, so the instance was idle, or there was another outage. */
function wasInterrupted({ seenAt }: CatchUp, now: number): boolean {
  return now - seenAt > 2 * ACTOR_WAIT_MS;
}
