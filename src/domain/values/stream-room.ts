/** How the value stream's bytes are shared, whether it matches the ledger, and what compaction does next. */
import { lowestLive } from './apply-values.ts';
import type { Pack, SequenceRange, ValueState } from './values-model.ts';
import type { Reference } from '../base/stored-value.ts';

/**
 * Shares of the stream's size limit. Payloads stop early, so that running tasks can still store their results, and the last fifth is
 * for compaction. Each step is as large as the largest value.
 */
export const streamShares = {
  /** The largest value. */
  value: 0.2,
  /** Above this many live bytes, ended tasks are dropped. */
  ended: 0.4,
  /** Above this many, open tasks lose their oldest history and output. */
  logs: 0.5,
  payload: 0.6,
  /** Above this, no parts of tasks move to the stream. */
  segments: 0.7,
  result: 0.8,
  /** Leaves room for the broker's own bytes in each message. */
  compaction: 0.98,
} as const;

/** The value stream as the broker describes it. An empty one has first = last + 1, or both 0. */
export interface StreamFacts extends SequenceRange {
  readonly id: string;
  readonly bytes: number;
  readonly bytesMax: number;
}

/**
 * How the stream differs from what the ledger says, as a phrase that follows its name, or null. `found` is null if there is none.
 * `last` is the ledger's from before the broker was asked.
 */
export function mismatchOf(state: ValueState, found: StreamFacts | null, last: number): string | null {
  const known = state.valueStream;
  if (known === null) return null;
  if (found === null) return 'is missing';
  if (found.id !== known.id) return 'is not the one that the ledger refers to';
  if (found.last < last) return `ends at message ${found.last}, and the ledger refers to message ${last}`;
  const lowest = lowestLive(state);
  return found.first > lowest ? `begins at message ${found.first}, and a task needs message ${lowest}` : null;
}

export interface LiveRecord extends Reference {
  /** Hash of its value, and its place there. */
  readonly value: string;
  readonly index: number;
}

/** Seal up to `upTo`, and copy these records and the live parts of these packs. They are in the order of the stream. */
export interface Compaction {
  readonly upTo: number;
  readonly copies: readonly (LiveRecord | Pack)[];
}

export interface CompactionLimits {
  /** The highest sequence that may be sealed. */
  readonly last: number;
  /** Room for copies. */
  readonly bytesMax: number;
  /** Values are being refused, so any garbage is worth the copying. */
  readonly isUrgent: boolean;
  /** The goal is at least this sequence, whatever it costs. */
  readonly erase?: number;
}

/** The room for one round's copies: a quarter of what is left. They are garbage if the leader dies, and a stream without room is stuck. */
export function roundBytesOf(
  { bytes, bytesMax }: Pick<StreamFacts, 'bytes' | 'bytesMax'>,
  recordBytes: number,
): number {
  const room = streamShares.compaction * bytesMax - bytes;
  return Math.min(room, Math.max(recordBytes, room / 4));
}

/** Records that one round copies at most, so that its event fits into any entry. */
const COPIES_MAX = 64;

/**
 * The next round, or null if none pays. The goal is the longest run of oldest messages of which at least half are garbage, so
 * compaction copies at most one message for each that it frees. A pack counts by its live share. A round goes as far towards it as there is room.
 */
export function planCompaction(state: ValueState, limits: CompactionLimits): Compaction | null {
  const released = state.valueStream?.released ?? Infinity;
  const live = [...liveRecords(state), ...state.packs.values()]
    .filter(({ sequence }) => sequence <= limits.last)
    .sort((a, b) => a.sequence - b.sequence);
  let goal = released;
  let garbage = 0;
  let copied = 0;
  for (let count = 0; count <= live.length; count += 1) {
    const next = live[count];
    const end = (next?.sequence ?? limits.last + 1) - 1;
    const found = end - released - copied;
    if (found > garbage && (limits.isUrgent || found >= copied)) goal = end;
    garbage = Math.max(garbage, found);
    // Sixteenths add up exactly, and a pack that is almost whole is not worth a copy.
    copied += next !== undefined && isPack(next) ? Math.ceil((16 * next.liveBytes) / next.bytes) / 16 : 1;
  }
  goal = Math.max(goal, Math.min(limits.erase ?? 0, limits.last));
  const copies: (LiveRecord | Pack)[] = [];
  let room = limits.bytesMax;
  for (const record of live) {
    if (record.sequence > goal) break;
    room -= isPack(record) ? record.liveBytes : record.length;
    if (room < 0 || copies.length === COPIES_MAX) goal = record.sequence - 1;
    else copies.push(record);
  }
  return goal > released ? { upTo: goal, copies } : null;
}

export function isPack(live: LiveRecord | Pack): live is Pack {
  return 'liveBytes' in live;
}

/** In the order of the stream. */
export function liveRecords({ values }: Pick<ValueState, 'values'>): LiveRecord[] {
  return [...values.values()]
    .flatMap(({ hash: value, records }) => records.map((record, index) => ({ ...record, value, index })))
    .sort((a, b) => a.sequence - b.sequence);
}
