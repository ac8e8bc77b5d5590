/**
 * The limits of ended runs in a fleet that has an archive. Those of `task-retention.ts` then say when runs leave memory, and only a given
 * `endedRunsMax` limits how many are kept.
 */
import type { ArchiveEvents } from '../archive/archive-model.ts';
import { blockOf, liveRowsOf } from '../archive/blocks.ts';
import type { DecisionContext, KeptNames } from '../base/decision.ts';
import type { FleetState } from '../base/state.ts';
import { slackBytesOf, slackOf } from '../settings/retention.ts';
import type { Settings } from '../settings/settings.ts';
import { noteEviction } from './reach.ts';
import { keptIn, keptRunsMaxOf } from './task-retention.ts';
import { leavesToReduce } from './kept-names.ts';
import { taskWeightOf } from '../base/cold-tasks.ts';
import { blocksOfKind } from '../archive/blocks-by-kind.ts';

/** By how much memory exceeds a limit. A number is negative while there is space. */
export interface Excess {
  readonly tasks: number;
  readonly bytes: number;
}

interface RunExcess extends Excess {
  /** One of the limits is exceeded by more than its slack. */
  readonly isDue: boolean;
  /** The fleet has space for young results beyond the byte limit. */
  readonly sparesYoung: boolean;
}

/** Blocks that one event drops. */
const BLOCKS_MAX = 100;

/** Beyond the limits of ended runs. */
export function excessOfRuns(state: FleetState, settings: Settings): RunExcess {
  const { ids, max, bytesMax, spareBytes } = keptIn(state, settings, 'runs');
  // If memory may hold all the runs that are kept, those beyond the count are dropped instead.
  const tasks = max < keptRunsMaxOf(state, settings) ? ids.size - max : -Infinity;
  const bytes = state.bytes.runs - bytesMax;
  const isDue = tasks > slackOf(max) || bytes > slackBytesOf(bytesMax);
  return { tasks, bytes, isDue, sparesYoung: (spareBytes?.() ?? -1) >= 0 };
}

/** Beyond the limits of the whole fleet. One that has reached `keptBytesMax` is full. */
export function excessOfFleet(state: FleetState, { tasksMax, keptBytesMax }: Settings): Excess {
  return { tasks: taskWeightOf(state) - tasksMax, bytes: state.bytes.kept + 1 - keptBytesMax };
}

/** Whether memory and archive together exceed `endedRunsMax` by more than its slack. Nothing is dropped during a restore's hold. */
export function hasTooManyArchived(state: FleetState, settings: Settings, names?: KeptNames): boolean {
  if (state.archivedRuns === 0 || state.hold !== null) return false;
  const max = keptRunsMaxOf(state, settings);
  return max < Infinity && wholeRunsOf(state, names) > max + slackOf(max);
}

function wholeRunsOf({ runs, sparedRuns, archivedRuns }: FleetState, names: KeptNames | undefined): number {
  return runs.size - sparedRuns.size + archivedRuns - (names?.reducedRuns ?? 0);
}

/** Drops the runs that were archived first, down to `endedRunsMax`. */
export function decideArchivedDrop(context: DecisionContext): void {
  const { state, settings } = context;
  let excess = wholeRunsOf(state, context.archive?.names) - keptRunsMaxOf(state, settings);
  const blocks: ArchiveEvents['archive.dropped']['blocks'][number][] = [];
  for (const block of blocksOfKind(state, 'run')) {
    if (excess <= 0 || blocks.length === BLOCKS_MAX) break;
    if (block.isReduced === true) continue;
    const { id, liveRows } = block;
    blocks.push(excess >= liveRows ? { id } : { id, rows: liveRowsOf(block).slice(0, Math.ceil(excess)) });
    excess -= liveRows;
  }
  if (blocks.length === 0) return;
  noteEviction(
    context,
    blocks.map(({ id }) => blockOf(state, id)),
    'endedRunsMax',
  );
  const dropped = blocks.filter(({ id, rows }) => !leavesToReduce(context, blockOf(state, id), rows));
  if (dropped.length === 0) return;
  context.mayBreak?.(JSON.stringify(dropped).length);
  context.emit({ type: 'archive.dropped', blocks: dropped });
}
