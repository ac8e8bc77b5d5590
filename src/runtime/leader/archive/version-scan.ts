/** Finds the cold rows that need more than a version, a few blocks for each request of a lowering. */
import { available, attempt, type Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { bitmapOf, isLiveRow, liveRowsOf } from '../../../domain/archive/blocks.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { taskOfRow } from '../../../domain/fleet/archived-runs.ts';
import { isWorkflowRunAbove, type LoweredCounts } from '../../../domain/tasks/decide-lowering.ts';
import type { Unavailable } from '../../../ports.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import { STEP_BLOCKS_MAX } from './deletion-scan.ts';

/** Two bitmaps, like that of the live rows. */
interface Found {
  readonly above: string;
  readonly ranAbove: string;
}

interface Wanted {
  readonly type: string;
  readonly version: number;
}

/** The rows that one request recalls. */
const RECALLED_MAX = 512;

export class VersionScan {
  readonly #state: FleetState;
  readonly #reader: ArchiveReader;
  readonly #wanted: Wanted;
  /** By the digest of the block, since a rewritten one has other row numbers. */
  readonly #found = new Map<string, Found>();

  constructor(state: FleetState, reader: ArchiveReader, wanted: Wanted) {
    this.#state = state;
    this.#reader = reader;
    this.#wanted = wanted;
  }

  /** Of the live rows. Null while a block is yet to be read. */
  counts(): LoweredCounts | null {
    let [count, ranAbove] = [0, 0];
    for (const block of this.#blocks()) {
      const found = this.#found.get(block.record.hash);
      if (found === undefined) return null;
      count += liveAmong(block, found.above);
      ranAbove += liveAmong(block, found.ranAbove);
    }
    return { count, ranAbove };
  }

  /** Reads the next blocks. Unless it is a dry run, it returns the ids of the next rows. */
  advance(isDryRun: boolean): Coroutine<TaskId[] | Unavailable> {
    return attempt(this.#advance(isDryRun));
  }

  *#advance(isDryRun: boolean): Coroutine<TaskId[]> {
    const ids: TaskId[] = [];
    const needsRead = (block: Block): boolean => {
      const found = this.#found.get(block.record.hash);
      return found === undefined || (!isDryRun && liveAmong(block, found.above) > 0);
    };
    for (const { id } of this.#blocks().filter(needsRead).take(STEP_BLOCKS_MAX)) {
      const above = yield* this.#read(id);
      if (!isDryRun && ids.push(...above) >= RECALLED_MAX) break;
    }
    return ids;
  }

  *#read(id: number): Coroutine<TaskId[]> {
    const { rows } = available(yield* this.#reader.rowsOf(id));
    const block = this.#state.blocks.get(id);
    if (block === undefined) return [];
    const above = new Map<number, ColdRow>();
    for (const { index, row } of rows) if (row.kind === 'cold' && this.#isAbove(row)) above.set(index, row);
    const hasRunAbove = (row: ColdRow | undefined): boolean =>
      row !== undefined && isWorkflowRunAbove(taskOfRow(row), this.#wanted);
    this.#found.set(block.record.hash, {
      above: bitmapOf(block.rows, (index) => above.has(index)),
      ranAbove: bitmapOf(block.rows, (index) => hasRunAbove(above.get(index))),
    });
    return Array.from(above.values(), (row) => row.id);
  }

  #blocks(): IteratorObject<Block> {
    return this.#state.blocks
      .values()
      .filter((block) => block.type === this.#wanted.type && this.#isAbove(block));
  }

  #isAbove({ version = 0 }: { readonly version?: number }): boolean {
    return version > this.#wanted.version;
  }
}

function liveAmong(block: Block, rows: string): number {
  return liveRowsOf(block).filter((index) => isLiveRow({ live: rows }, index)).length;
}
