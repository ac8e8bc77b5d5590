/** The leader's access to the archive. It writes blocks first, lets the caller refer to them second, and keeps the archive within its share. */
import type { ArchiveRow } from '../../../domain/archive/rows.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import { archiveCapacity, decideEvictions } from '../../../domain/retention/archive-capacity.ts';
import { roundBytesOf } from '../../../domain/values/compaction.ts';
import { capacityForUse } from '../../../domain/values/stream-capacity.ts';
import { sumOf } from '../../../lib/sum.ts';
import { Abandoned, inLanes, type Coroutine } from '../../../coroutine.ts';
import { encodeBlock, encodeRow } from '../../../wire/encoding/block.ts';
import { ArchiveReader } from '../../archive/reader.ts';
import { BLOCK_ROWS_MAX, summaryOf } from '../../archive/summary.ts';
import { ArchiveIndexer } from './archive-indexer.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';
import type { RecordWriter, UsableStream } from './stream-writes.ts';
import { valueBytes } from '../../../domain/base/value-bytes.ts';
import type { FleetState } from '../../../domain/base/state.ts';

interface Item {
  readonly row: ArchiveRow;
}

export interface WrittenBlock<T> {
  /** In the order of the block's rows. */
  readonly items: readonly T[];
  readonly record: Reference;
  readonly summary: string;
}

interface EncodedBlock<T> {
  readonly items: readonly T[];
  readonly data: Uint8Array;
  readonly summary: string;
}

const ROW_BYTES_MAX = 32_768;
const BLOCK_BYTES_MAX = 65_536;
/** A lookup of a run or key inflates a whole block, and so does a merge. */
const INFLATED_BYTES_MAX = 524_288;
/** Deflating can add a few bytes to a single row, and to a block that is rewritten with fewer rows. */
const MARGIN_BYTES = 512;
const LANES = 4;
/** An upper bound on a descriptor without its type, in an entry. */
const DESCRIPTOR_BYTES = 400;

/** An upper bound on an event `archive.written` with these ids or keys, in an entry. */
export function bytesOfWriting(type: string | undefined, summary: string, names: readonly string[]): number {
  return DESCRIPTOR_BYTES + valueBytes(type) + summary.length + sumOf(names, valueBytes);
}

export class ArchiveStore {
  readonly reader: ArchiveReader;
  readonly indexer: ArchiveIndexer;
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  /** The size of the block for which the archive's share last had no space, or 0. */
  #refusedBytes = 0;
  /** The same among the blocks of keys. */
  #refusedKeyBytes = 0;

  constructor(leader: ValuesLeader, keeper: StreamKeeper) {
    this.#leader = leader;
    this.#keeper = keeper;
    this.indexer = new ArchiveIndexer(leader, keeper);
    this.reader = new ArchiveReader({
      state: () => leader.state,
      directory: () => leader.options.directoryLoader.directory,
      read: (record) => keeper.read(record),
    });
  }

  /** Whether a new block has no space, even if all archived runs were evicted. Garbage does not count, since compaction removes it in time. */
  get isFull(): boolean {
    return this.#capacityFor('run') < this.#refusedBytes;
  }

  /** Whether the only space left is the part that runs keep. */
  get takesOnlyRuns(): boolean {
    return (
      this.#capacityFor('key') < this.#refusedKeyBytes && this.#refusedKeyBytes <= this.#capacityFor('run')
    );
  }

  /** Whether the row is small enough for a block. */
  fits(row: ArchiveRow): boolean {
    return encodeRow(row).length <= Math.min(ROW_BYTES_MAX, this.blockBytesMax);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (!event.type.startsWith('archive.')) return;
    this.#leader.options.directoryLoader.directory.observe(event);
    this.indexer.observe(event);
  }

  /**
   * Cuts each group, whose rows have one type, into blocks, and writes them for as long as there is space. `decide` then refers to
   * those that it still wants. Returns after that commit. Throws `Abandoned` if the stream cannot be used, or has space for none.
   *
   * All rows have one kind. With `isRewrite`, each group is what remains of one block, and becomes one block. Such rows, and
   * those with `isReduced` or `isMerge`, free more than they take, so they may use the space of compaction.
   */
  *write<T extends Item>(
    groups: readonly (readonly T[])[],
    decide: (context: DecisionContext, blocks: WrittenBlock<T>[]) => void,
    { isRewrite = false, isReduced = false, isMerge = false } = {},
  ): Coroutine<void> {
    const [keeper, { state }] = [this.#keeper, this.#leader];
    const kind = groups[0]?.[0]?.row.kind ?? 'run';
    const isStored = yield* keeper.writes.store({
      write: (writer, stream) => {
        // Submits wait for blocks, so the garbage of payloads and segments must leave space for them.
        const capacity =
          isRewrite || isReduced || isMerge
            ? { share: Infinity, fill: roundBytesOf(stream, keeper.recordBytes) }
            : capacityOfNew(state, stream, kind);
        return this.#writeBlocks(writer, this.#within(kind, capacity, this.#encode(groups, isRewrite)));
      },
      refer: (context, blocks, { bytesMax }) => {
        decide(context, blocks);
        decideEvictions(context, bytesMax);
      },
    });
    if (!isStored) throw new Abandoned('the value stream has lost messages');
  }

  #capacityFor(kind: ArchiveRow['kind']): number {
    const { facts } = this.#keeper;
    return facts === null ? Infinity : archiveCapacity(this.#leader.state, facts.bytesMax, kind);
  }

  get blockBytesMax(): number {
    return Math.min(BLOCK_BYTES_MAX, this.#keeper.recordBytes) - MARGIN_BYTES;
  }

  /** Each block is encoded only when a lane is free, so the leader answers requests between them. */
  *#writeBlocks<T extends Item>(
    writer: RecordWriter,
    encoded: IterableIterator<EncodedBlock<T>>,
  ): Coroutine<WrittenBlock<T>[]> {
    const blocks: WrittenBlock<T>[] = [];
    let begun = 0;
    yield* inLanes(encoded, LANES, function* ({ items, data, summary }) {
      const position = begun;
      begun += 1;
      blocks[position] = { items, summary, record: yield* writer.writeRecord(data) };
    });
    return blocks;
  }

  *#within<T>(
    kind: ArchiveRow['kind'],
    { share, fill }: { readonly share: number; readonly fill: number },
    blocks: Iterable<EncodedBlock<T>>,
  ): Generator<EncodedBlock<T>> {
    let bytes = 0;
    for (const block of blocks) {
      const isFirst = bytes === 0;
      bytes += block.data.length;
      if (isFirst && share < Infinity) {
        this.#refusedBytes = bytes > share ? bytes : 0;
        if (kind === 'key') this.#refusedKeyBytes = this.#refusedBytes;
      }
      if (bytes <= Math.min(share, fill)) yield block;
      else if (isFirst) throw new Abandoned('the value stream has no space for the archive');
      else return;
    }
  }

  *#encode<T extends Item>(
    groups: readonly (readonly T[])[],
    isRewrite: boolean,
  ): Generator<EncodedBlock<T>> {
    for (const items of groups) {
      if (isRewrite) yield this.#encoded(items);
      else yield* this.#cut(items, BLOCK_ROWS_MAX);
    }
  }

  /** Only deflating shows the size of a block. One that is too large is cut again, into as many as it should then need. */
  *#cut<T extends Item>(all: readonly T[], rowsMax: number): Generator<EncodedBlock<T>> {
    for (let from = 0; from < all.length; from += rowsMax) {
      const items = all.slice(from, from + rowsMax);
      const inflated = sumOf(items, ({ row }) => encodeRow(row).length);
      const block = inflated > INFLATED_BYTES_MAX ? null : this.#encoded(items);
      const pieces = Math.ceil(
        block === null
          ? inflated / INFLATED_BYTES_MAX
          : Math.max(block.data.length / this.blockBytesMax, block.summary.length / this.#summaryLengthMax),
      );
      if (block !== null && (pieces === 1 || items.length === 1)) yield block;
      else yield* this.#cut(items, Math.ceil(items.length / pieces));
    }
  }

  #encoded<T extends Item>(items: readonly T[]): EncodedBlock<T> {
    const rows = rowsOf(items);
    return { items, data: encodeBlock(rows), summary: summaryOf(this.#leader.state.genesis, rows) };
  }

  /** A summary must fit into an entry and into an index record. Only one with columns can be that long. */
  get #summaryLengthMax(): number {
    return Math.min(this.blockBytesMax, this.#leader.options.settings.entryBytesMax) / 2;
  }
}

/** Cold rows are needed data, like the segments of idle tasks, and no part of the archive's share. */
function capacityOfNew(
  state: FleetState,
  stream: UsableStream,
  kind: ArchiveRow['kind'],
): { readonly share: number; readonly fill: number } {
  if (kind !== 'cold')
    return {
      share: archiveCapacity(state, stream.bytesMax, kind),
      fill: capacityForUse('result', stream).fill,
    };
  const { live, fill } = capacityForUse('segments', stream);
  return { share: Infinity, fill: Math.min(live, fill) };
}

function rowsOf(items: readonly Item[]): ArchiveRow[] {
  return items.map(({ row }) => row);
}
