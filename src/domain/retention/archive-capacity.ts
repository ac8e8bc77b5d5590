/** The archive's share of the value stream. Only blocks of runs are evicted for space, because a key must outlast its window. */
import type { Block } from '../archive/archive-model.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { FleetState } from '../base/state.ts';
import { neededBytesOf, streamShares } from '../values/stream-capacity.ts';
import { noteEviction } from './reach.ts';
import { bytesOfBlocks } from '../capacity/key-archiving.ts';
import { leavesToReduce } from './kept-names.ts';
import { blocksOfKind } from '../archive/blocks-by-kind.ts';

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

/** Evicts the oldest blocks of runs, until the others fit into their share. Blocks of reduced runs go last. */
export function decideEvictions(context: DecisionContext, streamBytes: number): void {
  const { state } = context;
  let excess = state.archivedRunBytes - Math.max(0, archiveCapacity(state, streamBytes, 'run'));
  if (excess <= 0) return;
  const [whole, reduced]: [Block[], Block[]] = [[], []];
  for (const block of blocksOfKind(state, 'run')) (block.isReduced === true ? reduced : whole).push(block);
  const evicted = oldestRuns(whole, excess);
  excess = Math.min(
    excess - bytesOfBlocks(evicted),
    bytesOfBlocks(reduced) - streamShares.namesKept * streamBytes,
  );
  if (excess > 0)
    evicted.push(
      ...oldestRuns(
        reduced.sort((a, b) => a.endedTo - b.endedTo),
        excess,
      ),
    );
  noteEviction(context, evicted, 'valueStreamBytesMax');
  const dropped = evicted.filter((block) => !leavesToReduce(context, block));
  for (let i = 0; i < dropped.length; i += BATCH_BLOCKS_MAX) {
    const blocks = dropped.slice(i, i + BATCH_BLOCKS_MAX).map(({ id }) => ({ id }));
    context.mayBreak?.(blocks.length * EVICTED_BYTES);
    context.emit({ type: 'archive.dropped', blocks });
  }
}

function oldestRuns(blocks: readonly Block[], wantedBytes: number): Block[] {
  const oldest: Block[] = [];
  let bytes = 0;
  for (const block of blocks) {
    oldest.push(block);
    bytes += block.record.length;
    if (bytes >= wantedBytes) break;
  }
  return oldest;
}
