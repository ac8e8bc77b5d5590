/**
 * Retention of ended records, limited by count, bytes and age (in ledger time). Records are dropped in batches: a drop begins when
 * a limit is exceeded by some slack, and continues down to the limit.
 */
import type { Ids } from '../base/id-map.ts';

/** Maximum number of records dropped by one event, and in one entry. */
export const DROP_BATCH_MAX = 1_000;
/** The slack of a count limit is a twentieth of the limit, capped at this. */
const DROP_SLACK_MAX = 256;
/** The slack of an age limit is a twentieth of the limit, capped at this. */
const DROP_SLACK_MS_MAX = 60_000;
const DROP_SLACK_PARTS = 20;
/**
 * Divisors of `keptBytesMax` that give the default byte limits of ended tasks (with their approvals) and of decided proposals.
 * Most of the budget is left for open work.
 */
export const ENDED_BYTES_PARTS = 3;
export const DECIDED_BYTES_PARTS = 12;
/** Minimum time between drops. */
const DROP_PAUSE_MS = 1;
/** Minimum time between drops while the oldest record is awaited, since each drop has to skip all awaited records. */
export const BLOCKED_PAUSE_MS = 50;
/** A result younger than this may use free capacity beyond the byte limit of ended tasks. */
export const YOUNG_MS = 60_000;

export interface Retention {
  readonly max: number;
  readonly bytesMax: number;
  readonly ms: number;
}

export function slackOf(max: number): number {
  return Math.min(DROP_SLACK_MAX, Math.ceil(max / DROP_SLACK_PARTS));
}

/** The slack of a byte limit. */
export function slackBytesOf(bytesMax: number): number {
  return Math.ceil(bytesMax / DROP_SLACK_PARTS);
}

export function slackMsOf(ms: number): number {
  return Math.min(DROP_SLACK_MS_MAX, ms / DROP_SLACK_PARTS);
}

export interface Kept<Id> extends Retention {
  /** The ended records, oldest first. */
  readonly ids: Ids<Id>;
  readonly endedAt: (id: Id) => number;
  readonly bytesOf: (id: Id) => number;
  /** Bytes that count against `bytesMax`. */
  readonly bytes: () => number;
  /** Free capacity that young records may use beyond `bytesMax`; negative if they use too much. Default: they may use none. */
  readonly spareBytes?: () => number;
  /** An awaited record stays beyond every limit, and no younger one is dropped in its place. Default: none is awaited. */
  readonly isAwaited?: (id: Id) => boolean;
}

/** The records to drop now, oldest first and at most `DROP_BATCH_MAX`. */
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

/** Tracks when the next drop is due. */
export class RetentionWatch<Id> {
  readonly #kept: () => Kept<Id>;
  #lastDropAt = -Infinity;
  #wasBatchFull = false;

  /** `kept` is called each time, because the rules change when the format is raised. */
  constructor(kept: () => Kept<Id>) {
    this.#kept = kept;
  }

  /** The time of the drop that is due, or null. The caller must decide it. */
  takeDue(now: number): number | null {
    const at = this.nextAt();
    if (at === null || at > now) return null;
    this.#lastDropAt = now;
    this.#wasBatchFull = false;
    return at;
  }

  /** A drop removed this many records. After a full batch the next one does not wait for awaited records. */
  dropped(count: number): void {
    this.#wasBatchFull = count === DROP_BATCH_MAX;
  }

  /** Ledger time of the next drop, or null if nothing is retained. */
  nextAt(): number | null {
    const kept = this.#kept();
    const [oldest] = kept.ids;
    if (oldest === undefined) return null;
    const isBlocked = !this.#wasBatchFull && kept.isAwaited?.(oldest) === true;
    const notBefore = this.#lastDropAt + (isBlocked ? BLOCKED_PAUSE_MS : DROP_PAUSE_MS);
    return Math.max(notBefore, dueAt(kept, kept.endedAt(oldest)));
  }
}

/** The ledger time at which a limit plus its slack is exceeded, or 0 if one already is. */
function dueAt<Id>({ ids, max, bytes, bytesMax, spareBytes, ms }: Kept<Id>, oldestEndedAt: number): number {
  if (ids.size > max + slackOf(max)) return 0;
  const slackBytes = slackBytesOf(bytesMax);
  if (bytes() <= bytesMax + slackBytes) return oldestEndedAt + ms + slackMsOf(ms);
  if (spareBytes === undefined || spareBytes() < -slackBytes) return 0;
  const youngMs = Math.min(ms, YOUNG_MS);
  return oldestEndedAt + youngMs + slackMsOf(youngMs);
}
