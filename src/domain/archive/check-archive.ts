/** The invariants of the archive's descriptors and totals, and the checks of its recorded events. */
import type { EventOf, LedgerEvent } from '../base/events.ts';
import type { AppliedChanges, InvariantCheck } from '../base/feature.ts';
import { isAscending } from '../base/queue-checks.ts';
import type { FleetState } from '../base/state.ts';
import type { Block } from './archive-model.ts';
import { liveRowsOf } from './blocks.ts';
import { obstacleToArchiving } from './obstacles.ts';

export function checkArchive(state: FleetState, check: InvariantCheck): void {
  const { blocks, blocksCreated, archivedRuns, archivedKeys, archiveBytes } = state;
  const counted = { run: 0, key: 0, cold: 0, bytes: 0, runBytes: 0, coldBytes: 0 };
  const indexed = new Map<number | null, number>();
  for (const block of blocks.values()) {
    checkBlock(state, block, check);
    counted[block.kind] += block.liveRows;
    counted[block.kind === 'cold' ? 'coldBytes' : 'bytes'] += block.record.length;
    if (block.kind === 'run') counted.runBytes += block.record.length;
    indexed.set(block.indexedIn, (indexed.get(block.indexedIn) ?? 0) + 1);
  }
  const { released = 0, last = 0 } = state.valueStream ?? {};
  for (const { id, record, liveBlocks, isCold } of state.indexRecords.values()) {
    counted[isCold === true ? 'coldBytes' : 'bytes'] += record.length;
    check(
      record.sequence > released && record.sequence <= last,
      `index record ${id} has a dangling reference`,
    );
    check(liveBlocks === indexed.get(id), `index record ${id} wrongly has ${liveBlocks} live blocks`);
  }
  check(
    counted.runBytes === state.archivedRunBytes,
    `archivedRunBytes wrongly says ${state.archivedRunBytes}`,
  );
  check(isAscending([...blocks.keys(), blocksCreated - 1]), 'the blocks are not in the order of their ids');
  check(counted.run === archivedRuns, `archivedRuns wrongly says ${archivedRuns}`);
  check(counted.cold === state.coldTasks, `coldTasks wrongly says ${state.coldTasks}`);
  check(counted.coldBytes === state.coldBytes, `coldBytes wrongly says ${state.coldBytes}`);
  check(counted.key === archivedKeys, `archivedKeys wrongly says ${archivedKeys}`);
  check(counted.bytes === archiveBytes, `archiveBytes wrongly says ${archiveBytes}`);
  for (const id of state.recalledRuns.keys())
    check(state.runs.has(id) || state.failedRuns.has(id), `task ${id} is wrongly listed as recalled`);
}

export function checkChangedBlocks(
  state: FleetState,
  check: InvariantCheck,
  { events }: AppliedChanges,
): void {
  if (state.blocks.size === 0) return;
  for (const id of events.flatMap(blocksChangedBy)) {
    const block = state.blocks.get(id);
    if (block !== undefined) checkBlock(state, block, check);
  }
}

function blocksChangedBy(event: LedgerEvent): number[] {
  if (event.type === 'archive.written' || event.type === 'archive.rewritten') return [event.block.id];
  if (event.type === 'archive.dropped') return event.blocks.map(({ id }) => id);
  return event.type === 'archive.recalled' ? [event.block] : [];
}

function checkBlock({ valueStream }: FleetState, block: Block, check: InvariantCheck): void {
  const { id, record, liveRows } = block;
  const { released = 0, last = 0 } = valueStream ?? {};
  check(record.sequence > released && record.sequence <= last, `block ${id} has a dangling reference`);
  check(
    liveRows > 0 && liveRows === liveRowsOf(block).length,
    `block ${id} wrongly has ${liveRows} live rows`,
  );
}

export function writingProblem(state: FleetState, { block, ids }: EventOf<'archive.written'>): string | null {
  // A limit would have dropped these runs whatever still needs them.
  if (block.isReduced === true) return null;
  const wrong = ids.find((id) => {
    const task = state.runs.has(id) ? state.tasks.get(id) : undefined;
    return task === undefined || obstacleToArchiving(state, task) !== null;
  });
  return wrong === undefined ? null : `task ${wrong} is archived, although it must stay in memory`;
}

export function recallProblem(
  { blocks }: FleetState,
  { block: id, row }: EventOf<'archive.recalled'>,
): string | null {
  const block = blocks.get(id);
  const belongs =
    block?.kind === row.kind &&
    block.type === row.type &&
    block.endedFrom <= row.endedAt &&
    row.endedAt <= block.endedTo;
  if (!belongs) return `a recalled row does not belong to block ${id}`;
  const isLate = row.kind === 'cold' && (block.dueAt ?? Infinity) > (row.dueAt ?? Infinity);
  return isLate ? `the timer of block ${id} is later than that of task ${row.id}` : null;
}
