/**
 * How long what has ended is kept: a number, so many bytes, and a time. Owns the sizes of a drop, and the watch over the oldest.
 * Not one by one: a drop begins when there are some more than a maximum, or the oldest is somewhat older than its
 * time, and goes down to the limit. Ledger time throughout.
 */
import type { Ids } from '../model/id-map.ts';

/** Dropped in one event, and in one entry. */
export const DROP_BATCH_MAX = 1_000;
/** Kept beyond a maximum until a drop begins: a twentieth of it, at most so many. */
const DROP_SLACK_MAX = 256;
/** Kept beyond a time until a drop begins: a twentieth of it, at most so long. */
const DROP_SLACK_MS_MAX = 60_000;
const DROP_SLACK_PARTS = 20;
/**
 * By default, what has ended may take these parts of `keptBytesMax`: ended tasks with the proposals that they waited for, and decided
 * proposals. Most of it is for what has not ended.
 */
export const ENDED_BYTES_PARTS = 3;
export const DECIDED_BYTES_PARTS = 12;
/** From one drop to the next. */
const DROP_PAUSE_MS = 1;
/** The same while the oldest record is awaited: each drop has to skip all awaited ones. */
export const BLOCKED_PAUSE_MS = 50;
/** A result younger than this may use free room beyond the byte limit of ended tasks. */
export const YOUNG_MS = 60_000;

export interface Retention {
  readonly max: number;
  readonly bytesMax: number;
  readonly ms: number;
}

export function slackOf(max: number): number {
  return Math.min(DROP_SLACK_MAX, Math.ceil(max / DROP_SLACK_PARTS));
}

/** Bytes kept beyond a maximum until a drop begins. */
export function slackBytesOf(bytesMax: number): number {
  return Math.ceil(bytesMax / DROP_SLACK_PARTS);
}

function slackMsOf(ms: number): number {
  return Math.min(DROP_SLACK_MS_MAX, ms / DROP_SLACK_PARTS);
}

export interface Kept<Id> extends Retention {
  /** What has ended, oldest first. */
  readonly ids: Ids<Id>;
  readonly endedAt: (id: Id) => number;
  readonly bytesOf: (id: Id) => number;
  /** Bytes that count against `bytesMax`. */
  readonly bytes: () => number;
  /** Free room that young records may use beyond `bytesMax`; negative if they use too much. Default: they may use none. */
  readonly spareBytes?: () => number;
  /** An awaited record stays beyond every limit, and no younger one is dropped in its place. Default: none is awaited. */
  readonly isAwaited?: (id: Id) => boolean;
}

/** The oldest that are to go now, at most `DROP_BATCH_MAX`. */
export function oldestToDrop<Id>(kept: Kept<Id>, at: number): Id[] {
  const { ids, endedAt, bytesOf, max, bytesMax, ms, isAwaited } = kept;
  let excess = ids.size - max;
  let excessBytes = kept.bytes() - bytesMax;
  let spareBytes = kept.spareBytes?.() ?? -Infinity;
  const found: Id[] = [];
  for (const id of ids) {
    const isTooLarge = excessBytes > 0 && (spareBytes < 0 || endedAt(id) + YOUNG_MS <= at);
    const mustGo = excess > 0 || isTooLarge || endedAt(id) + ms <= at;
    if (!mustGo || found.length === DROP_BATCH_MAX) break;
    const bytes = excessBytes > 0 ? bytesOf(id) : 0;
    excess -= 1;
    excessBytes -= bytes;
    if (isAwaited?.(id) === true) continue;
    spareBytes += bytes;
    found.push(id);
  }
  return found;
}

/** When the next drop is due. */
export class RetentionWatch<Id> {
  readonly #kept: () => Kept<Id>;
  #lastDropAt = -Infinity;
  #wasBatchFull = false;

  /** `kept` is asked each time, because the rules change when the format is raised. */
  constructor(kept: () => Kept<Id>) {
    this.#kept = kept;
  }

  /** The drop that was due is decided at this time. */
  take(at: number): void {
    this.#lastDropAt = at;
    this.#wasBatchFull = false;
  }

  /** A drop removed this many records. After a full batch the next one does not wait for awaited records. */
  dropped(count: number): void {
    this.#wasBatchFull = count === DROP_BATCH_MAX;
  }

  /** Null: nothing is kept. */
  nextAt(): number | null {
    const kept = this.#kept();
    const [oldest] = kept.ids;
    if (oldest === undefined) return null;
    const isBlocked = !this.#wasBatchFull && kept.isAwaited?.(oldest) === true;
    const notBefore = this.#lastDropAt + (isBlocked ? BLOCKED_PAUSE_MS : DROP_PAUSE_MS);
    return Math.max(notBefore, dueAt(kept, kept.endedAt(oldest)));
  }
}

/** When a limit and its slack are exceeded; 0 if they are now. */
function dueAt<Id>({ ids, max, bytes, bytesMax, spareBytes, ms }: Kept<Id>, oldestEndedAt: number): number {
  if (ids.size > max + slackOf(max)) return 0;
  const slackBytes = slackBytesOf(bytesMax);
  if (bytes() <= bytesMax + slackBytes) return oldestEndedAt + ms + slackMsOf(ms);
  if (spareBytes === undefined || spareBytes() < -slackBytes) return 0;
  const youngMs = Math.min(ms, YOUNG_MS);
  return oldestEndedAt + youngMs + slackMsOf(youngMs);
}
