/** Keeps the table of index records. One can be rebuilt from its blocks, so dropping it loses nothing. */
import { assert, present } from '../../lib/assert.ts';
import type { FleetState } from '../base/state.ts';
import { refer } from '../values/apply-values.ts';
import type { ArchiveEvents, Block, IndexRecord } from './archive-model.ts';

/** With less than this share of its blocks left, an index record is dropped, and those blocks are indexed again. */
const LIVE_SHARE_MIN = 0.25;

export function indexRecordOf({ indexRecords }: FleetState, { indexedIn }: Block): IndexRecord | undefined {
  return indexedIn === null ? undefined : indexRecords.get(indexedIn);
}

export function addIndexRecord(
  state: FleetState,
  { record, summaries, blocks }: ArchiveEvents['archive.indexed'],
): void {
  const id = state.indexRecordsCreated;
  refer(state, record.sequence);
  state.indexRecordsCreated += 1;
  const isCold = blocks.some((each) => state.blocks.get(each)?.kind === 'cold');
  state.indexRecords.set(id, { id, record, summaries, liveBlocks: blocks.length, ...(isCold && { isCold }) });
  state[isCold ? 'coldBytes' : 'archiveBytes'] += record.length;
  state.liveValueBytes += record.length;
  for (const each of blocks) {
    const block = present(state.blocks.get(each), 'an indexed block');
    assert(indexRecordOf(state, block) === undefined, 'a block is indexed twice');
    state.blocks.set(each, { ...block, indexedIn: id });
  }
}

export function removeIndexRecord(state: FleetState, id: number): void {
  const { record, isCold } = present(state.indexRecords.get(id), 'an index record');
  state.indexRecords.delete(id);
  state[isCold === true ? 'coldBytes' : 'archiveBytes'] -= record.length;
  state.liveValueBytes -= record.length;
}

/** Call when the block is removed or rewritten. */
export function leaveIndexRecord(state: FleetState, block: Block): void {
  const index = indexRecordOf(state, block);
  if (index === undefined) return;
  const liveBlocks = index.liveBlocks - 1;
  if (liveBlocks < LIVE_SHARE_MIN * index.summaries) removeIndexRecord(state, index.id);
  else state.indexRecords.set(index.id, { ...index, liveBlocks });
}
