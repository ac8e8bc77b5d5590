/** How keys leave the archive for good: when they have expired or, after their window, when the archive needs their space. */
import { sumOf } from '../../lib/sum.ts';
import type { Block } from '../archive/archive-model.ts';
import { hasFixedExpiry, keptKey } from '../archive/archived-keys.ts';
import type { ArchiveRow, KeyRow } from '../archive/rows.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { FleetState } from '../base/state.ts';
import { areKeysUrgent, bytesOfBlocks } from '../capacity/key-archiving.ts';
import { isStillNeeded, messageOf, recipientOf } from '../keys/key-lifetimes.ts';
import { keyRecipientOf } from '../keys/key-recipients.ts';
import type { Settings } from '../settings/settings.ts';
import { streamShares } from '../values/stream-capacity.ts';
import { archiveCapacity } from './archive-capacity.ts';

/** Shares of the archive: what lasting keys may take, and what they leave free while memory has keys that must move. */
const LASTING_SHARE = 0.5;
const FREE_SHARE = 0.1;
const REVIEW_MS_MIN = 60_000;
const REVIEW_MS_MAX = 86_400_000;
/** Reviews are rounded up to this part of their interval, so that they come in groups. */
const REVIEW_ROUNDING = 1 / 8;
/** An upper bound on the events about one block, in an entry. */
const EVENTS_BYTES = 1_000;

/**
 * The ledger time at which a block of keys is dropped, or is next read to find its expired keys. The intervals of those reviews double
 * up to a day. They follow from the descriptor, so a new leader neither repeats nor postpones them.
 */
export function keyBlockDueAt(block: Block, reviewedAt: number): number {
  const windowsEnd = block.keptTo ?? Infinity;
  if (hasFixedExpiry(block) || reviewedAt < windowsEnd) return windowsEnd;
  const sinceMs = reviewedAt - windowsEnd;
  let intervalMs = Math.max(REVIEW_MS_MIN, windowsEnd - block.endedTo);
  while (2 * intervalMs <= sinceMs) intervalMs *= 2;
  intervalMs = Math.min(intervalMs, REVIEW_MS_MAX);
  const unitMs = Math.ceil(REVIEW_ROUNDING * intervalMs);
  return unitMs * Math.ceil((reviewedAt - (sinceMs % intervalMs) + intervalMs) / unitMs);
}

/** The bytes that keys lack in the archive, however many runs it evicts. Not positive if it has space. */
export function lackedArchiveBytes(state: FleetState, settings: Settings, streamBytes: number): number {
  const free = areKeysUrgent(state, settings) ? FREE_SHARE * streamShares.archive * streamBytes : 0;
  return free - archiveCapacity(state, streamBytes, 'key');
}

/** The bytes that lasting keys must leave to runs. However small the stream is, they keep as many as memory could hold. */
export function lastingExcess(lasting: readonly Block[], settings: Settings, streamBytes: number): number {
  const [bytes, keys] = [bytesOfBlocks(lasting), sumOf(lasting, ({ liveRows }) => liveRows)];
  if (keys <= settings.requestKeysMax) return 0;
  const share = LASTING_SHARE * streamShares.archive * streamBytes;
  return bytes - Math.max(share, (bytes * settings.requestKeysMax) / keys);
}

/** Drops a block with a fixed expiry that is due. */
export function decideExpiredKeyBlock(context: DecisionContext, { id }: Block): void {
  context.mayBreak?.(EVENTS_BYTES);
  context.emit({ type: 'archive.dropped', blocks: [{ id }] });
}

export interface KeyEviction {
  readonly streamBytes: number;
}

/** Evicts a block with a fixed expiry, all of whose keys are past their window. That needs no read. */
export function decideEvictedKeyBlock(context: DecisionContext, block: Block, eviction: KeyEviction): void {
  if (!context.state.blocks.has(block.id)) return;
  decideExpiredKeyBlock(context, block);
  context.emit({ type: 'keys.evicted', taskType: block.type, endedAt: block.endedTo, ...eviction });
}

/** Drops those of a block's live rows that have expired and, in an `eviction`, those that are past their window. */
export function decideKeyRowDrops(
  context: DecisionContext,
  { id, type }: Block,
  live: readonly { readonly index: number; readonly row: ArchiveRow }[],
  eviction: KeyEviction | null,
): void {
  const { state, at } = context;
  const rows: number[] = [];
  const lostEnds: number[] = [];
  for (const { index, row } of live) {
    if (row.kind !== 'key') continue;
    const isAlive = keptKey(state, row, at) !== null;
    if (isAlive && (eviction === null || hasNewWindow(state, row, at))) continue;
    rows.push(index);
    if (isAlive) lostEnds.push(row.endedAt);
  }
  if (rows.length === 0) return;
  context.mayBreak?.(EVENTS_BYTES);
  context.emit({ type: 'archive.dropped', blocks: [{ id, rows }] });
  if (eviction !== null && lostEnds.length > 0)
    context.emit({ type: 'keys.evicted', taskType: type, endedAt: Math.max(...lostEnds), ...eviction });
}

/** Whether the key's recipient is failed, or has lately ended or been retried. The block's descriptor cannot show that. */
function hasNewWindow(state: FleetState, { remembered }: KeyRow, at: number): boolean {
  const message = messageOf(remembered);
  const restart = message && keyRecipientOf(state, message.id)?.restart;
  if (message === undefined || restart === undefined) return false;
  const task = recipientOf(state, message);
  if (task !== undefined && isStillNeeded(state, task, message.number)) return true;
  return restart.at + (remembered.windowMs ?? 0) > at;
}
