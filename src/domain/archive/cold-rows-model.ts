/** What the state keeps of the cold tasks that are rows of the archive. The events that move them are those of `archive-model.ts`. */
import type { ChainChunk } from '../base/cold-tasks.ts';
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import { column, rowOf } from '../base/rows.ts';
import { counter, recordMap } from '../base/state-parts.ts';
import { internal } from '../values/values-model.ts';
import { counted } from '../../lib/counted.ts';

/** Replaced, never changed in place. */
interface ColdType {
  readonly type: string;
  readonly tasks: number;
}

export interface ColdRowsEvents {
  /** The rows of the block that were due have been recalled. Without `dueAt`, no other has a timer. */
  'archive.postponed': { readonly block: number; readonly dueAt?: number };
  /** An operator has given up this lost block without knowing its tasks. As many lost chains as it has live rows are no longer cold. */
  'archive.forgotten': { readonly block: number; readonly chains: readonly number[] };
  /** The rows lose the parts of their logs that are in these packs. */
  'logs.evicted': { readonly packs: readonly number[] };
}

export interface ColdRowsState {
  /** By `index`. Read it with `isCold`. */
  readonly coldChains: Map<number, ChainChunk>;
  /** The live rows, in all and by type, and the length of their blocks and index records. `counts` includes these tasks, as suspended. */
  coldTasks: number;
  readonly coldTypes: Map<string, ColdType>;
  coldBytes: number;
}

export const coldRowsModel = defineModel<ColdRowsEvents, ColdRowsState>()({
  format: formatFor.coldRows,
  events: {
    'archive.postponed': internal(({ block }) => `the timer of block ${block} of the archive was postponed`),
    'archive.forgotten': internal(
      ({ chains }) => `${counted(chains.length, 'lost cold task')} were forgotten`,
    ),
    'logs.evicted': internal(() => 'old history and output of cold tasks were evicted'),
  },
  state: {
    coldChains: recordMap({
      keyOf: ({ index }: ChainChunk) => index,
      row: rowOf<ChainChunk>('a chunk of cold chains', { index: column.count, words: column.opaque() }),
      copy: 'shared',
    }),
    coldTasks: counter,
    coldTypes: recordMap({
      keyOf: ({ type }: ColdType) => type,
      row: rowOf<ColdType>('a type of cold tasks', { type: column.text(), tasks: column.count }),
      copy: 'shared',
    }),
    coldBytes: counter,
  },
});
