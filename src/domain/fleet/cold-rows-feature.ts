/** The timers, losses and evictions of cold rows, and the invariants of cold tasks. */
import { sumOf } from '../../lib/sum.ts';
import { blockOf, setBlock } from '../archive/blocks.ts';
import { coldChainsOf, isCold } from '../base/cold-tasks.ts';
import type { Feature } from '../base/feature.ts';
import { given } from '../base/fields.ts';
import { evictColdLogs } from '../values/cold-logs.ts';
import { keptSuccessorOf } from '../workflows/chains.ts';
import { applyForgotten } from './lost-rows.ts';

export const coldRowsFeature: Feature<'coldRows'> = {
  apply: {
    'archive.postponed': (state, { block: id, dueAt }) => {
      const { dueAt: _, ...block } = blockOf(state, id);
      setBlock(state, { ...block, ...given({ dueAt }) });
    },
    'archive.forgotten': applyForgotten,
    'logs.evicted': (state, { packs }) => {
      for (const sequence of packs) evictColdLogs(state, sequence);
    },
  },
  checkState: (state, check) => {
    const { coldTasks, coldTypes, tasks } = state;
    check(
      sumOf(coldChainsOf(state), () => 1) === coldTasks,
      'the bitmap of cold tasks does not match their rows',
    );
    check(sumOf(coldTypes.values(), (each) => each.tasks) === coldTasks, 'the cold types are miscounted');
    if (coldTasks === 0) return;
    for (const id of tasks.keys())
      check(
        !isCold(state, id) || keptSuccessorOf(state, id) !== undefined,
        `task ${id} is both in memory and cold`,
      );
  },
};
