/** What the ledger knows of the archive: a descriptor of each block, and the events by which records leave the state and come back. */
import { counted } from '../../lib/counted.ts';
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { counter, recordMap } from '../base/state-parts.ts';
import type { Reference } from '../base/stored-value.ts';
import { internal, referenceRow } from '../values/values-model.ts';
import type { ArchiveRow } from './rows.ts';

/** Replaced, never changed in place. It leaves the state with its last live row. The times are of the rows that were live at its writing. */
export interface Block {
  /** Counts up from 0. Compaction and rewriting keep it. */
  readonly id: number;
  readonly kind: ArchiveRow['kind'];
  readonly type: string;
  readonly record: Reference;
  /** The id of the index record that got its summary, or null. That record may be gone: ask `indexRecordOf`. */
  readonly indexedIn: number | null;
  readonly rows: number;
  /** A bitmap of the live rows (`blocks.ts`), and their number. */
  readonly live: string;
  readonly liveRows: number;
  /** The least and the greatest `endedAt`. */
  readonly endedFrom: number;
  readonly endedTo: number;
  /** The least and the greatest `keptUntil`, or null if no row has one. */
  readonly keptFrom: number | null;
  readonly keptTo: number | null;
  /** The greatest `endedAt` of a run with `once`, or null. */
  readonly onceEndedTo: number | null;
  /** Each of its rows has `isReduced`. */
  readonly isReduced?: true;
  /** Only of cold rows with timers: a ledger time that is not later than the `dueAt` of any live row. */
  readonly dueAt?: number;
  /** Only of cold rows with a `version`: the highest. */
  readonly version?: number;
  /** Only of cold rows with `segments`: the length of those. */
  readonly logBytes?: number;
}

/** A record with the summaries of many blocks, from which directories load. Replaced, never changed in place. */
export interface IndexRecord {
  readonly id: number;
  readonly record: Reference;
  /** The number of its summaries, and of those whose block has been neither removed nor rewritten. */
  readonly summaries: number;
  readonly liveBlocks: number;
  /** Its blocks have cold tasks, so it counts in `coldBytes`, and not against the archive's share. */
  readonly isCold?: true;
}

/** A block or an index record was copied from the message `from` to the message `to`. */
export interface ArchiveMove {
  readonly table: 'blocks' | 'indexRecords';
  readonly id: number;
  readonly from: number;
  readonly to: number;
}

/** So many bytes of the logs of cold rows were copied from one pack to another. */
export type LogMove = readonly [from: number, to: number, length: number];

/** A run that is in memory again. It waits among the ended runs as if it had ended `at` this ledger time. */
interface RecalledRun {
  readonly id: TaskId;
  readonly at: number;
}

export interface StoredBlock {
  readonly block: Block;
  /** What directories need to know of the rows. `apply` ignores it. */
  readonly summary: string;
}

export interface ArchiveEvents {
  /**
   * The tasks with these `ids`, or these `keys`, leave the state. They are the block's live rows, in their order.
   * Or it has so many `moved` rows, which the same entry has dropped from other blocks. Cold rows are never dropped, so they leave
   * the blocks in `from` with this event. With `logs`, they refer to copies of their logs.
   */
  'archive.written': StoredBlock & {
    readonly ids: readonly TaskId[];
    readonly keys: readonly string[];
    readonly moved?: number;
    readonly from?: readonly { readonly id: number; readonly rows: readonly number[] }[];
    readonly logs?: readonly LogMove[];
  };
  /** Row number `index` of the block is dead, and its record is in the state again. */
  'archive.recalled': { readonly block: number; readonly index: number; readonly row: ArchiveRow };
  /** These live rows are dropped for good. Without `rows`, the whole block is. `rest`: the least times of the rows that stay. */
  'archive.dropped': {
    readonly blocks: readonly {
      readonly id: number;
      readonly rows?: readonly number[];
      readonly rest?: Pick<Block, 'endedFrom' | 'keptFrom'>;
    }[];
  };
  /** Replaces the block with the same id. The live rows that the new one lacks count as dropped. */
  'archive.rewritten': StoredBlock;
  /** A new index record has the summaries of these blocks, which had none. */
  'archive.indexed': Pick<IndexRecord, 'record' | 'summaries'> & { readonly blocks: readonly number[] };
  /** These index records are dropped. Their blocks stay. */
  'archive.unindexed': { readonly ids: readonly number[] };
  'archive.moved': { readonly moves: readonly ArchiveMove[] };
}

export interface ArchiveState {
  /** By id, oldest first. */
  readonly blocks: Map<number, Block>;
  blocksCreated: number;
  /** The live rows of each kind, and the length of their blocks and index records. */
  archivedRuns: number;
  archivedKeys: number;
  archiveBytes: number;
  /** The length of the blocks of runs, which are evicted when anything else needs their space. */
  archivedRunBytes: number;
  readonly indexRecords: Map<number, IndexRecord>;
  indexRecordsCreated: number;
  readonly recalledRuns: Map<TaskId, RecalledRun>;
}

const blockRow = rowOf<Block>('a block', {
  id: column.count,
  kind: column.oneOf(['run', 'key', 'cold']),
  type: column.text(),
  record: column.row(referenceRow),
  indexedIn: column.numberOrNull,
  rows: column.count,
  live: column.text(),
  liveRows: column.count,
  endedFrom: column.number,
  endedTo: column.number,
  keptFrom: column.numberOrNull,
  keptTo: column.numberOrNull,
  onceEndedTo: column.numberOrNull,
  isReduced: column.added(),
  dueAt: column.added(),
  version: column.added(),
  logBytes: column.added(),
});

const indexRow = rowOf<IndexRecord>('an index record', {
  id: column.count,
  record: column.row(referenceRow),
  summaries: column.count,
  liveBlocks: column.count,
  isCold: column.added(),
});

export const archiveModel = defineModel<ArchiveEvents, ArchiveState>()({
  events: {
    'archive.written': internal(
      ({ block }) =>
        `${counted(block.liveRows, block.kind === 'cold' ? 'idle task' : block.kind)} moved to the archive`,
    ),
    // A key is the text of a caller, so it is not shown.
    'archive.recalled': internal(
      ({ row }) => `${row.kind === 'key' ? 'a key' : `task ${row.id}`} was read from the archive`,
    ),
    'archive.dropped': internal(() => 'records were dropped from the archive'),
    'archive.rewritten': internal(({ block }) => `block ${block.id} of the archive was rewritten`),
    'archive.indexed': internal(({ blocks }) => `the archive indexed ${counted(blocks.length, 'block')}`),
    'archive.unindexed': internal(({ ids }) => `the archive dropped ${counted(ids.length, 'index record')}`),
    'archive.moved': internal(() => 'compaction moved records of the archive'),
  },
  state: {
    blocks: recordMap({ keyOf: ({ id }: Block) => id, row: blockRow, copy: 'shared' }),
    blocksCreated: counter,
    archivedRuns: counter,
    archivedKeys: counter,
    archiveBytes: counter,
    archivedRunBytes: counter,
    indexRecords: recordMap({ keyOf: ({ id }: IndexRecord) => id, row: indexRow, copy: 'shared' }),
    indexRecordsCreated: counter,
    recalledRuns: recordMap({
      keyOf: ({ id }: RecalledRun) => id,
      row: rowOf<RecalledRun>('a recalled run', { id: column.text(), at: column.number }),
      copy: 'shared',
    }),
  },
});
