/**
 * Finds the archived runs that a bulk deletion selects, a few blocks for each of its requests.
 *
 * It goes through the blocks in the order of their ids. A run that is archived meanwhile gets a block with a higher id, and one that is
 * recalled is in memory. So at a moment when no block is left to read, the scan and memory together have each selected run exactly once.
 */
import type { Coroutine } from '../../../coroutine.ts';
import { answersToId, addressOfId, type ArchiveAddress } from '../../../domain/archive/addresses.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { bitmapOf, isLiveRow, liveRowsOf } from '../../../domain/archive/blocks.ts';
import type { RunRow } from '../../../domain/archive/rows.ts';
import { parseTaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { taskOfRow } from '../../../domain/fleet/archived-runs.ts';
import { runsAmong, type ArchivedRun } from '../../../domain/retention/archived-drops.ts';
import { BULK_STEP_MAX } from '../../../domain/tasks/decide-bulk.ts';
import { matcherOf, taskFilterNames, unindexedFor } from '../../../domain/tasks/filters.ts';
import type { Clock, Unavailable } from '../../../ports.ts';
import type { ArchiveReader } from '../../archive/reader.ts';
import { mayHoldMatch } from '../../reads/archive/block-filter.ts';
import type { Selection } from '../../reads/indexes/selection.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';

/** One request reads at most this many blocks, and begins no read after this time. */
export const STEP_BLOCKS_MAX = 64;
const STEP_MS_MAX = 500;

/** The selected rows of one block. */
interface Found {
  /** The descriptor at the time of the read. */
  readonly block: Block;
  /** A bitmap, like that of the live rows. */
  readonly selected: string;
  readonly count: number;
  /** Empty in a dry run, which may find millions. */
  readonly runs: readonly ArchivedRun[];
}

interface Tests {
  readonly mayHold: (block: Block) => boolean;
  readonly selects: (row: RunRow) => boolean;
}

export class DeletionScan {
  readonly selection: Selection;
  readonly #state: FleetState;
  readonly #reader: ArchiveReader;
  readonly #isDryRun: boolean;
  readonly #tests: Tests;
  readonly #found = new Map<number, Found>();
  readonly #isUnindexed: Tests['selects'] | undefined;
  /** By block. */
  readonly #unindexed = new Map<number, number>();
  /** Every block with a lower id has been read, or ruled out by its descriptor. */
  #next = 0;

  constructor(state: FleetState, reader: ArchiveReader, selection: Selection, isDryRun: boolean) {
    this.selection = selection;
    this.#state = state;
    this.#reader = reader;
    this.#isDryRun = isDryRun;
    this.#tests = testsOf(state, reader, selection);
    const rest = unindexedFor(selection);
    this.#isUnindexed = rest === null ? undefined : testsOf(state, reader, rest).selects;
  }

  /** Whether no block is left to read. */
  get isAtEnd(): boolean {
    for (const block of blocksOfKind(this.#state, 'run')) if (this.#needsRead(block)) return false;
    return true;
  }

  /** Reads the next blocks. It stops at one that cannot be read, and the next call tries that again. */
  *advance(clock: Pick<Clock, 'now'>): Coroutine<Unavailable | null> {
    const deadline = clock.now() + STEP_MS_MAX;
    let reads = 0;
    for (const block of this.#state.blocks.values()) {
      if (this.#needsRead(block)) {
        if (reads === STEP_BLOCKS_MAX || clock.now() > deadline || this.#hasBatch) break;
        reads += 1;
        const read = yield* this.#reader.rowsOf(block.id);
        if (read.kind !== 'rows') return read;
        this.#note(block.id, runsAmong(read.rows));
      }
      this.#next = Math.max(this.#next, block.id + 1);
    }
    return null;
  }

  /** For a deletion: up to `BULK_STEP_MAX` of the runs that were found and are still live. */
  batch(): ArchivedRun[] {
    const batch: ArchivedRun[] = [];
    for (const [id, found] of this.#found) {
      const block = this.#state.blocks.get(id);
      if (block !== undefined && this.#needsRead(block)) continue;
      const live = found.runs.filter(({ index }) => block !== undefined && isLiveRow(block, index));
      if (live.length === 0) this.#found.delete(id);
      batch.push(...live);
    }
    return batch.slice(0, BULK_STEP_MAX);
  }

  /** For a dry run that is at its end: the number of selected runs that are still live, by type. */
  counts(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const [id, { block: read, selected, count }] of this.#found) {
      const block = this.#state.blocks.get(id);
      if (block === undefined) continue;
      const live =
        block.live === read.live
          ? count
          : liveRowsOf(block).filter((index) => isLiveRow({ live: selected }, index)).length;
      if (live > 0) counts.set(block.type, (counts.get(block.type) ?? 0) + live);
    }
    return counts;
  }

  /** How many of the runs that it has read `where` cannot judge, and the rest of the filter matches. */
  get unindexed(): number {
    return this.#unindexed
      .entries()
      .reduce((sum, [id, count]) => (this.#state.blocks.has(id) ? sum + count : sum), 0);
  }

  get #hasBatch(): boolean {
    return !this.#isDryRun && this.batch().length === BULK_STEP_MAX;
  }

  /** Rewriting a block gives its rows new numbers, so what was found in it must be found again. */
  #needsRead(block: Block): boolean {
    if (block.id >= this.#next) return block.kind === 'run' && this.#tests.mayHold(block);
    const found = this.#found.get(block.id);
    return found !== undefined && found.block.record.hash !== block.record.hash;
  }

  #note(id: number, live: readonly ArchivedRun[]): void {
    const block = this.#state.blocks.get(id);
    const runs = live.filter(({ row }) => this.#tests.selects(row));
    const unindexed = live.filter(({ row }) => this.#isUnindexed?.(row) === true).length;
    if (unindexed > 0) this.#unindexed.set(id, unindexed);
    else this.#unindexed.delete(id);
    this.#found.delete(id);
    if (block === undefined || runs.length === 0) return;
    const numbers = new Set(runs.map(({ index }) => index));
    const selected = bitmapOf(block.rows, (index) => numbers.has(index));
    this.#found.set(id, { block, selected, count: runs.length, runs: this.#isDryRun ? [] : runs });
  }
}

function testsOf(
  state: FleetState,
  reader: ArchiveReader,
  { ids, before = Infinity, ...filter }: Selection,
): Tests {
  const byId = ids && testsOfIds(state, reader, ids);
  const matches = matcherOf(filter, taskFilterNames);
  return {
    mayHold: byId?.mayHold ?? ((block) => mayHoldMatch(block, filter, reader)),
    selects: (row) => {
      if (byId?.selects(row) === false) return false;
      const task = taskOfRow(row);
      return (
        task.changed <= before && task.status === (filter.status ?? task.status) && matches?.(task) !== false
      );
    },
  };
}

function testsOfIds(
  { blocksCreated, genesis }: FleetState,
  reader: ArchiveReader,
  ids: readonly string[],
): Tests {
  const byAddress = new Map<ArchiveAddress, string[]>();
  for (const id of ids)
    if (parseTaskId(id, genesis) !== null) byAddress.getOrInsert(addressOfId(id), []).push(id);
  const lookups = Array.from(byAddress.keys(), (address) => reader.lookup(address));
  const isUnknown = lookups.some(({ kind }) => kind === 'unknown');
  const blocks = new Set(
    lookups.flatMap((each) => (each.kind === 'maybe' ? each.places.map(({ block }) => block) : [])),
  );
  return {
    mayHold: ({ id }) => isUnknown || id >= blocksCreated || blocks.has(id),
    selects: (row) => byAddress.get(addressOfId(row.id))?.some((id) => answersToId(row, id)) === true,
  };
}
