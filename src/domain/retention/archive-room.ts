/** The archive's share of the value stream. Only blocks of runs are evicted for space, because a key must outlast its window. */
import type { Block } from '../archive/archive-model.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { FleetState } from '../base/state.ts';
import { streamShares } from '../values/stream-room.ts';
import { noteEviction } from './reach.ts';

/** Blocks that one event evicts, and the size of each in an entry. */
const BATCH_BLOCKS_MAX = 128;
const EVICTED_BYTES = 16;

/** What the archive may hold now. It has only space that nothing else needs, so it never makes the stream count as too small. */
export function archiveBytesMax({ liveValueBytes, archiveBytes }: FleetState, streamBytes: number): number {
  const others = liveValueBytes - archiveBytes;
  return Math.min(streamShares.archive * streamBytes, streamShares.notice * streamBytes - others);
}

/** The bytes that can be added to the archive if older runs are evicted for them. */
export function archiveRoom(state: FleetState, streamBytes: number): number {
  return archiveBytesMax(state, streamBytes) - (state.archiveBytes - state.archivedRunBytes);
}

/** Evicts the oldest blocks of runs, until the archive has at most this many bytes or no runs. */
export function decideEvictions(context: DecisionContext, bytesMax: number): void {
  const { state } = context;
  while (state.archiveBytes > bytesMax && state.archivedRunBytes > 0) {
    const evicted = oldestRuns(state, state.archiveBytes - bytesMax);
    noteEviction(context, evicted, 'valueStreamBytesMax');
    context.mayBreak?.(evicted.length * EVICTED_BYTES);
    context.emit({ type: 'archive.dropped', blocks: evicted.map(({ id }) => ({ id })) });
  }
}

function oldestRuns({ blocks }: FleetState, wantedBytes: number): Block[] {
  const oldest: Block[] = [];
  let bytes = 0;
  for (const block of blocks.values()) {
    if (block.kind !== 'run') continue;
    oldest.push(block);
    bytes += block.record.length;
    if (bytes >= wantedBytes || oldest.length === BATCH_BLOCKS_MAX) break;
  }
  return oldest;
}
