/**
 * Which ended tasks are kept. In format 2 they are all in one queue. From format 3 on, failed tasks have a queue of their own, young
 * results may use free room, and a task stays while a client waits for its outcome.
 */
import { present } from '../../lib/assert.ts';
import { bytesWithGate } from '../base/bytes.ts';
import type { TaskId } from '../base/ids.ts';
import { slackBytesOf, slackOf, type Kept } from '../settings/retention.ts';
import type { Settings } from '../settings/settings.ts';
import type { FleetState } from '../base/state.ts';
import { FIRST_SAVE_SHARE, usedBytesOf } from '../capacity/capacity.ts';

export type TaskRetentionSettings = Pick<
  Settings,
  'tasksMax' | 'keptBytesMax' | 'endedTasksMax' | 'endedTasksBytesMax' | 'endedTasksMs' | 'failedTasksMax'
>;

type IsAwaited = (id: TaskId) => boolean;

/** Failed tasks are kept this long, or for `endedTasksMs` if that is longer. */
export const FAILED_TASKS_MS = 1_209_600_000;
/** Failed tasks may take this share of the bytes of ended tasks. */
const FAILED_BYTES_SHARE = 0.5;
/** Young results may fill `keptBytesMax` up to this share. The rest stays free for new work. */
const YOUNG_BYTES_SHARE = 0.9;

/** While tasks are suspended, ended tasks give way once the fleet uses this share, which is below the one at which clients are refused. */
const YIELDING_BYTES_SHARE = 0.75;
/** The share of `endedTasksBytesMax` that results keep even then, until new work needs the room. */
const RESULTS_BYTES_SHARE_MIN = 0.25;
/** Results never make the state larger than this, so that it fits into a snapshot. */
const STATE_BYTES_MAX = 250 * 2 ** 20;

const isNeverAwaited: IsAwaited = () => false;

/** Completed and cancelled tasks; in format 2, failed ones too. */
export function keptTasks(
  state: FleetState,
  settings: TaskRetentionSettings,
  isAwaited = isNeverAwaited,
): Kept<TaskId> {
  const { bytes } = state;
  const isFormat3 = state.format >= 3;
  const { keptBytesMax } = settings;
  const isYielding =
    state.counts.tasks.suspended > 0 || (isFormat3 && usedBytesOf(state) >= FIRST_SAVE_SHARE * keptBytesMax);
  const spareBytesMax = isFormat3
    ? (isYielding ? YIELDING_BYTES_SHARE : YOUNG_BYTES_SHARE) * keptBytesMax
    : -Infinity;
  return {
    ids: state.ended,
    endedAt: (id) => endedAtOf(state, id),
    bytesOf: (id) => bytesOf(state, id),
    // Failed tasks beyond their share are about to be dropped, and must not push out results meanwhile.
    bytes: () => bytes.ended - Math.max(0, bytes.failed - failedBytesMaxOf(settings)),
    spareBytes: () => spareBytesMax - bytes.kept,
    isAwaited: isFormat3 ? isAwaited : isNeverAwaited,
    max:
      settings.endedTasksMax -
      Math.max(0, Math.min(state.failed.size, failedMaxOf(settings)) - extraRoomOf(settings)),
    bytesMax: isYielding ? yieldedBytesMaxOf(state, settings) : settings.endedTasksBytesMax,
    ms: settings.endedTasksMs,
  };
}

function yieldedBytesMaxOf(state: FleetState, settings: TaskRetentionSettings): number {
  const { keptBytesMax, endedTasksBytesMax } = settings;
  const failed = Math.min(state.bytes.failed, failedBytesMaxOf(settings));
  const others = state.bytes.kept - state.bytes.ended;
  const least = Math.min(RESULTS_BYTES_SHARE_MIN * endedTasksBytesMax + failed, STATE_BYTES_MAX - others);
  return Math.min(endedTasksBytesMax, Math.max(failed, least, YIELDING_BYTES_SHARE * keptBytesMax - others));
}

export function keptFailedTasks(
  state: FleetState,
  settings: TaskRetentionSettings,
  isAwaited = isNeverAwaited,
): Kept<TaskId> {
  return {
    ids: state.failed,
    endedAt: (id) => endedAtOf(state, id),
    bytesOf: (id) => bytesOf(state, id),
    bytes: () => state.bytes.failed,
    isAwaited,
    max: failedMaxOf(settings),
    bytesMax: failedBytesMaxOf(settings),
    ms: Math.max(FAILED_TASKS_MS, settings.endedTasksMs),
  };
}

/** Whether the fleet is full because ended tasks exceed their share: they are young, or clients have not fetched them yet. */
export function isFullOfResults({ format, bytes }: FleetState, settings: TaskRetentionSettings): boolean {
  const { keptBytesMax, endedTasksBytesMax } = settings;
  if (bytes.kept < keptBytesMax || format < 3) return false;
  return bytes.ended > endedTasksBytesMax + 2 * slackBytesOf(endedTasksBytesMax);
}

/** How many failed tasks fit beside `endedTasksMax`. Half of what that leaves of `tasksMax` stays free for new work. */
function extraRoomOf({ tasksMax, endedTasksMax }: TaskRetentionSettings): number {
  return Math.max(0, Math.floor((tasksMax - endedTasksMax - slackOf(endedTasksMax)) / 2));
}

/** Under a low `tasksMax`, failed tasks also take up to half of the places of results. */
function failedMaxOf(settings: TaskRetentionSettings): number {
  return Math.min(settings.failedTasksMax, extraRoomOf(settings) + Math.floor(settings.endedTasksMax / 2));
}

function failedBytesMaxOf({ endedTasksBytesMax }: TaskRetentionSettings): number {
  return FAILED_BYTES_SHARE * endedTasksBytesMax;
}

function endedAtOf({ tasks }: FleetState, id: TaskId): number {
  return present(tasks.get(id)?.endedAt, 'end of task ', id);
}

function bytesOf(state: FleetState, id: TaskId): number {
  return bytesWithGate(state, present(state.tasks.get(id), 'task ', id));
}
