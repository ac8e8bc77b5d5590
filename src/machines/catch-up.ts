/**
 * Keeps an instance from staying behind for ever. If each event starts an actor that outlasts the gap to the next one, waiting for
 * those actors takes as long as the events took to come. While more events arrive, such an instance must stop waiting.
 */
import { ACTOR_WAIT_MS, LONG_ACTOR_WAIT_MS } from '../domain/base/actor-tasks.ts';
import type { MailboxMessage } from '../wire/messages/workflows.ts';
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

export function isFallingBehind(catchUp: CatchUp, events: readonly MailboxMessage[], now: number): boolean {
  if (wasInterrupted(catchUp, now)) return false;
  const arrived = events.filter((each) => each.at > catchUp.since).length;
  return arrived > (now - catchUp.since > PERIOD_MS ? 0 : NEW_EVENTS_MAX);
}

/**
 * The ledger time until which an event that would be ignored waits for an actor, if other events wait until `until`. Waiting costs that
 * event nothing, but it holds up those behind it. So the wait ends early for a new event that the instance can take, and for a flood.
 */
export function longWaitUntil(
  until: number,
  events: readonly MailboxMessage[],
  canTake: (event: MailboxMessage) => boolean,
): number {
  const since = until - ACTOR_WAIT_MS;
  if ((events.at(-NEW_EVENTS_MAX - 1)?.at ?? 0) > since) return until;
  const heldUp = events.slice(-NEW_EVENTS_MAX).find((each) => each.at > since && canTake(each));
  return Math.min(since + LONG_ACTOR_WAIT_MS, (heldUp?.at ?? Infinity) + ACTOR_WAIT_MS);
}

/** The instance was idle, there was another outage, or it was in a long wait, which `longWaitUntil` bounds. */
function wasInterrupted({ seenAt }: CatchUp, now: number): boolean {
  return now - seenAt > 2 * ACTOR_WAIT_MS;
}
