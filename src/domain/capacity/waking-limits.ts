/**
 * A cold task that wakes takes memory until it has moved out again. If idle tasks cannot leave as fast as others wake, the senders of
 * messages have to wait, and then the tasks that have woken already. Without that, memory would have no bound.
 */
import type { IdleBacklog } from '../base/decision.ts';
import type { Task } from '../base/state.ts';
import { isReserveLow, reserveUseOf, usedBytesOf, type LimitedState } from './capacity.ts';

/** Shares of `keptBytesMax`. Idle tasks have at most half of the first while the stream keeps up. */
const BACKLOG_SHARE = 0.25;
/** Both are below 1, so that the rest of the fleet goes on as usual. */
const MESSAGES_SHARE = 0.85;
const RECALLS_SHARE = 0.95;
/** Of the reserve. The cold tasks may be the ones whose end would free a full stream, so they wake for as long as the bound allows. */
const LAST_RECALLS_SHARE = 0.75;

/**
 * Why a message to this cold task must wait, or null. A task with unread messages is exempt: they take memory, and it may need this one
 * before it reads them.
 */
export function wakingLimitOf(
  fleet: LimitedState,
  task: Task,
  backlog: IdleBacklog | undefined,
): string | null {
  if ((task.durable?.mailbox.size ?? 0) > 0) return null;
  const isHeld = backlog?.isStreamFull === false && isBehind(fleet, backlog, MESSAGES_SHARE);
  if (!isHeld && !isReserveLow(fleet)) return null;
  return `task ${task.spec.id} is cold, and the fleet's ${fleet.settings.keptBytesMax} bytes (keptBytesMax) have no room to wake it until other tasks have ended or moved to the value stream; send more slowly, or enlarge that stream`;
}

/** Whether the cold tasks that have woken may be brought back now. Holding them helps only if idle tasks are what fills the memory. */
export function hasCapacityToRecall(fleet: LimitedState, backlog: IdleBacklog): boolean {
  if (!isBehind(fleet, backlog, RECALLS_SHARE)) return true;
  return backlog.isStreamFull && reserveUseOf(fleet) < LAST_RECALLS_SHARE;
}

function isBehind(
  { state, settings: { keptBytesMax } }: LimitedState,
  { bytes }: IdleBacklog,
  share: number,
): boolean {
  return bytes > BACKLOG_SHARE * keptBytesMax && usedBytesOf(state) >= share * keptBytesMax;
}
