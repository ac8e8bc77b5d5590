/** How new work and work that has begun share `keptBytesMax` and `tasksMax`, so that a full fleet can still finish its tasks. */
import { bytesLimitOf, type DecisionContext, type Shortfall } from '../base/decision.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { Settings } from '../settings/settings.ts';

/** While tasks are suspended, clients may fill this share of `keptBytesMax`. The rest is for work that has begun. */
const CLIENTS_SHARE = 0.8;
/** While tasks are suspended, a task may save for the first time only below this share. */
export const FIRST_SAVE_SHARE = 0.9;
/** Work that has begun may grow freely below this share. It is above 1, since pending tasks may have filled the fleet before any suspended. */
export const BEGUN_SHARE = 1.1;
/** The reserve lies above that, and has two limits. Each is also bounded in bytes, so that the state fits into a snapshot. */
const RESERVE = { share: 1.35, bytesMax: 220 * 2 ** 20 };
const LAST_RESERVE = { share: 1.75, bytesMax: 234 * 2 ** 20 };

export interface LimitedState {
  readonly state: FleetState;
  readonly settings: Pick<Settings, 'keptBytesMax' | 'tasksMax'>;
}

/** Bytes that dropping completed and cancelled tasks would not free. */
export function usedBytesOf({ bytes }: FleetState): number {
  return bytes.kept - bytes.ended + bytes.failed;
}

export function openTasksOf({ tasks, counts }: FleetState): number {
  const { completed, failed, cancelled } = counts.tasks;
  return tasks.size - completed - failed - cancelled;
}

/** Below this, every task that has been given a turn may grow. */
export function reserveBytesOf({ settings }: LimitedState): number {
  return Math.min(RESERVE.share * settings.keptBytesMax, RESERVE.bytesMax);
}

/** Below this, the task with the latest turn may grow. */
export function lastReserveBytesOf({ settings }: LimitedState): number {
  return Math.min(LAST_RESERVE.share * settings.keptBytesMax, LAST_RESERVE.bytesMax);
}

/** The kept bytes at which clients' new tasks are refused. */
export function clientsBytesMaxOf({ state, settings }: LimitedState): number {
  return (state.counts.tasks.suspended === 0 ? 1 : CLIENTS_SHARE) * settings.keptBytesMax;
}

/** Reason for rejecting a new task from a client, or null. */
export function newWorkLimitOf(context: DecisionContext): string | null {
  const limit = context.refusalOfNew?.() ?? bytesLimitOf(context);
  if (limit !== null || context.state.bytes.kept < clientsBytesMaxOf(context)) return limit;
  return `the fleet uses ${100 * CLIENTS_SHARE} % of its ${context.settings.keptBytesMax} bytes (keptBytesMax), and keeps the rest so that its suspended tasks can finish`;
}

/** A message of up to this size that its task waits for is accepted however full the fleet is. */
const SMALL_MESSAGE_BYTES = 4_096;

/** Reason for rejecting a client's messages to an open task, or null. They count as work that has begun, since they may end it. */
export function messageLimitOf(fleet: LimitedState, bytes: number, isAwaited: boolean): string | null {
  const used = usedBytesOf(fleet.state);
  if (used < BEGUN_SHARE * fleet.settings.keptBytesMax) return null;
  if (isAwaited && (bytes <= SMALL_MESSAGE_BYTES || used < reserveBytesOf(fleet))) return null;
  return `${shortfallText(fleet, 'bytes')}; until then, a task gets only a small message that it waits for`;
}

/** How many more bytes the fleet has for this task without the reserve. A task that has saved nothing gives way to those that have. */
export function freeBytesFor({ state, settings }: LimitedState, task: Task): number {
  const share = hasBegun(task) || state.counts.tasks.suspended === 0 ? BEGUN_SHARE : FIRST_SAVE_SHARE;
  return share * settings.keptBytesMax - usedBytesOf(state);
}

/** What keeps a task from growing without the reserve, or null. Its children may exceed `tasksMax`, which their parents may have filled. */
export function shortfallOf(fleet: LimitedState, task: Task, startsTasks: boolean): Shortfall | null {
  if (startsTasks && openTasksOf(fleet.state) >= BEGUN_SHARE * fleet.settings.tasksMax) return 'tasks';
  return freeBytesFor(fleet, task) > 0 ? null : 'bytes';
}

export function shortfallText({ settings }: LimitedState, lack: Shortfall): string {
  return lack === 'bytes'
    ? `open tasks fill the fleet's ${settings.keptBytesMax} bytes (keptBytesMax), and some must end first`
    : `the fleet has reached its limit of ${settings.tasksMax} tasks (tasksMax), and some must end first`;
}

export function hasBegun({ spec, durable }: Task): boolean {
  return spec.parent !== undefined || (durable?.saved.size ?? 0) + (durable?.children.size ?? 0) > 0;
}
