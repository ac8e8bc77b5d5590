/** How the events of the archive are applied and checked. `apply` reads neither blocks nor the directory. */
import { assert } from '../../lib/assert.ts';
import { blockOf, clearRows, dropRows, rewriteBlock, setBlock } from '../archive/blocks.ts';
import { checkArchive, checkChangedBlocks, recallProblem, writingProblem } from '../archive/check-archive.ts';
import { addIndexRecord, removeIndexRecord } from '../archive/index-records.ts';
import { applyArchiveMove } from '../archive/moves.ts';
import type { Feature } from '../base/feature.ts';
import { recallRun } from './archived-runs.ts';
import { removeTask } from './remove-task.ts';
import { archiveKeys, recallKey } from '../archive/archived-keys.ts';
import { sumOf } from '../../lib/sum.ts';
import type { ArchiveEvents, LogMove } from '../archive/archive-model.ts';
import type { FleetState } from '../base/state.ts';
import { refer } from '../values/apply-values.ts';
import { countColdParts } from '../values/cold-logs.ts';
import { countParts } from '../values/segments.ts';
import { mayBeColdRow } from './cold-obstacles.ts';
import { recallColdTask, removeColdTask } from './cold-rows.ts';

export const archiveFeature: Feature<'archive'> = {
  apply: {
    'archive.written': (state, { block, ids, keys, moved = 0, from = [], logs = [] }) => {
      assert(block.id === state.blocksCreated, 'a new block has the wrong id');
      assert(
        block.liveRows === ids.length + keys.length + moved,
        'the live rows of a block are not those that leave',
      );
      state.blocksCreated += 1;
      if (block.kind === 'cold') takeColdRows(state, block.type, moved, from);
      else state.counts.tasksDropped -= moved;
      setBlock(state, block);
      for (const move of logs) moveLogs(state, move);
      const remove = block.kind === 'cold' ? removeColdTask : removeTask;
      for (const id of ids) remove(state, id);
      archiveKeys(state, block, keys);
    },
    'archive.recalled': (state, { block, index, row }) => {
      clearRows(state, blockOf(state, block), [index]);
      if (row.kind === 'run') recallRun(state, row);
      else if (row.kind === 'cold') recallColdTask(state, row);
      else recallKey(state, row);
    },
    'archive.dropped': (state, { blocks }) => {
      for (const { id, rows, rest } of blocks) dropRows(state, { ...blockOf(state, id), ...rest }, rows);
    },
    'archive.rewritten': (state, { block }) => rewriteBlock(state, block),
    'archive.indexed': addIndexRecord,
    'archive.unindexed': (state, { ids }) => {
      for (const id of ids) removeIndexRecord(state, id);
    },
    'archive.moved': (state, { moves }) => {
      for (const move of moves) applyArchiveMove(state, move);
    },
  },
  checkState: checkArchive,
  checkHistory: {
    'archive.written': (state, event) =>
      (event.block.kind === 'cold' ? coolingProblem : writingProblem)(state, event),
    'archive.recalled': recallProblem,
  },
  checkChanges: checkChangedBlocks,
};

/** For a block that merges others. */
function takeColdRows(
  state: FleetState,
  type: string,
  moved: number,
  from: NonNullable<ArchiveEvents['archive.written']['from']>,
): void {
  assert(sumOf(from, ({ rows }) => rows.length) === moved, 'a merged block gains or loses cold tasks');
  for (const { id, rows } of from) {
    const block = blockOf(state, id);
    assert(block.kind === 'cold' && block.type === type, 'a merged block takes rows of another type');
    clearRows(state, block, rows);
  }
}

function moveLogs(state: FleetState, [from, to, length]: LogMove): void {
  const [original, copy] = [[{ sequence: from, length }], [{ sequence: to, length }]];
  refer(state, to);
  countColdParts(state, original, -1);
  countParts(state, original, -1);
  countParts(state, copy, 1);
  countColdParts(state, copy, 1);
}

function coolingProblem(state: FleetState, { ids }: ArchiveEvents['archive.written']): string | null {
  const wrong = ids.find((id) => {
    const task = state.tasks.get(id);
    return task === undefined || !mayBeColdRow(state, task);
  });
  return wrong === undefined ? null : `task ${wrong} becomes a cold row, although it must stay in memory`;
}
