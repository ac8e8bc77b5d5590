/** The archive's share of the value stream. Only blocks of runs are evicted for space, because a key must outlast its window. */
import type { Block } from '../archive/archive-model.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { FleetState } from '../base/state.ts';
import { neededBytesOf, streamShares } from '../values/stream-capacity.ts';
import { noteEviction } from './reach.ts';

/** Blocks that one event evicts, and the size of each in an entry. */
const BATCH_BLOCKS_MAX = 128;
const EVICTED_BYTES = 16;

/** What the archive may take beside this much other data: the spare space below the notice, or else the part that it keeps. */
function spaceBeside(otherBytes: number, streamBytes: number): number {
  const { notice, archiveKept, withArchive } = streamShares;
  const kept = Math.min(archiveKept * streamBytes, withArchive * streamBytes - otherBytes);
  return Math.max(notice * streamBytes - otherBytes, kept);
}

/**
 * The bytes of this kind that can be added to the archive if older runs are evicted for them. For runs, keys count as other data, or the
 * keys of long-lived actors could take the whole part that the archive keeps.
 */
export function archiveCapacity(state: FleetState, streamBytes: number, kind: Block['kind']): number {
  const [needed, keysAndIndex] = [neededBytesOf(state), state.archiveBytes - state.archivedRunBytes];
  const space =
    kind === 'run'
      ? spaceBeside(needed, streamBytes)
      : spaceBeside(needed - keysAndIndex, streamBytes) - keysAndIndex;
  return Math.min(streamShares.archive * streamBytes - keysAndIndex, space);
}

/** Evicts the oldest blocks of runs, until the others fit into their share. */
export function decideEvictions(context: DecisionContext, streamBytes: number): void {
  const { state } = context;
  const excess = (): number =>
    state.archivedRunBytes - Math.max(0, archiveCapacity(state, streamBytes, 'run'));
  while (excess() > 0) {
    const evicted = oldestRuns(state, excess());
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
