/**
 * The capacity rule: when open work fills `keptBytesMax`, new work is refused, and open tasks grow only in turns, until some have ended.
 * Ended tasks are evicted before that (`src/domain/retention/`), and the turns use a reserve beyond the limit (`reserve.ts`).
 */
import { bytesLimitOf, type DecisionContext, type Shortfall } from '../base/decision.ts';
import { savedCountOf, type FleetState, type Task } from '../base/state.ts';
import type { Settings } from '../settings/settings.ts';
import { lastCapacityWaitOf } from './capacity-wait.ts';
import { KEPT_BYTES_MAX } from './ledger-size.ts';
import { taskWeightOf } from '../base/cold-tasks.ts';

/** The size of the reserve, as a share of `keptBytesMax`. */
const RESERVE_SHARE = 0.75;
/** Of `keptBytesMax`. */
const NEARLY_FULL_SHARE = 0.75;
/** So that the state fits into a snapshot, open work stays below the first size, and with the latest results below the second. */
const USED_BYTES_MAX = 1.22 * KEPT_BYTES_MAX;
export const STATE_BYTES_MAX = 1.3 * KEPT_BYTES_MAX;
/** Children may exceed `tasksMax` by this share, since their parents may have filled it. */
const CHILDREN_SHARE = 0.1;

export interface LimitedState {
  readonly state: FleetState;
  readonly settings: Pick<Settings, 'keptBytesMax' | 'tasksMax'>;
}

/** Bytes that are not evicted for new work: all but those of ended tasks. */
export function usedBytesOf({ bytes }: FleetState): number {
  return bytes.kept - bytes.ended;
}

/** The same for tasks. */
export function usedTasksOf(state: FleetState): number {
  const { counts, failed, failedRuns } = state;
  return (
    taskWeightOf(state) - counts.tasks.completed - counts.tasks.cancelled - failed.size - failedRuns.size
  );
}

export function openTasksOf(state: FleetState): number {
  const { completed, failed, cancelled } = state.counts.tasks;
  return taskWeightOf(state) - completed - failed - cancelled;
}

/** Negative in a full fleet. */
export function freeBytesOf({ state, settings }: LimitedState): number {
  return settings.keptBytesMax - usedBytesOf(state);
}

/** From here on, due timers of cold tasks may be held back (`held-timers.ts`). */
export function isNearlyFull({ state, settings }: LimitedState): boolean {
  return usedBytesOf(state) >= NEARLY_FULL_SHARE * settings.keptBytesMax;
}

/** The share of the reserve that is in use: below 0 if the fleet is not full, and 1 or more if it is used up. */
export function reserveUseOf(fleet: LimitedState): number {
  const { keptBytesMax } = fleet.settings;
  return (
    -freeBytesOf(fleet) / Math.max(1, Math.min(RESERVE_SHARE * keptBytesMax, USED_BYTES_MAX - keptBytesMax))
  );
}

/** Half of the reserve is kept for the task with the latest turn, so that it can finish. */
export function isReserveLow(fleet: LimitedState): boolean {
  return reserveUseOf(fleet) >= 0.5;
}

/** Reason for rejecting a new task from a client, or null. */
export function newWorkLimitOf(context: DecisionContext): string | null {
  const limit = context.refusalOfNew?.() ?? bytesLimitOf(context);
  // Capacity that becomes free goes to the tasks that wait for it.
  return limit ?? (context.capacityQueue?.hasQueueForBytes === true ? shortfallText(context, 'bytes') : null);
}

/** A message of up to this size that its task waits for is accepted however full the fleet is. */
const SMALL_MESSAGE_BYTES = 4_096;

/** Reason for rejecting a client's messages to an open task, or null. One that the task waits for may end it, so it uses the reserve. */
export function messageLimitOf(fleet: LimitedState, bytes: number, isAwaited: boolean): string | null {
  if (freeBytesOf(fleet) > 0) return null;
  if (isAwaited && (bytes <= SMALL_MESSAGE_BYTES || !isReserveLow(fleet))) return null;
  return `${shortfallText(fleet, 'bytes')}; until then, a task gets only a small message that it waits for`;
}

/** What keeps a task from growing without a turn, or null. */
export function shortfallOf(fleet: LimitedState, startsTasks: boolean): Shortfall | null {
  if (startsTasks && openTasksOf(fleet.state) >= (1 + CHILDREN_SHARE) * fleet.settings.tasksMax)
    return 'tasks';
  return freeBytesOf(fleet) > 0 ? null : 'bytes';
}

export function shortfallText({ settings }: LimitedState, lack: Shortfall): string {
  return lack === 'bytes'
    ? `open tasks fill the fleet's ${settings.keptBytesMax} bytes (keptBytesMax), and some must end first`
    : `the fleet has reached its limit of ${settings.tasksMax} tasks (tasksMax), and some must end first`;
}

export function hasBegun(task: Task): boolean {
  // A failure hook finishes the work of its task.
  if (task.spec.failure !== undefined) return true;
  // Its first step has run, although nothing of it is stored.
  if (lastCapacityWaitOf(task) === 'held') return true;
  return task.spec.parent !== undefined || savedCountOf(task) + (task.durable?.children.size ?? 0) > 0;
}
