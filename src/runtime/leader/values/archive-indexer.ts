/** Writes index records, so that a process can load its directory without reading every block. It runs in the collector's loop. */
import type { Block, IndexRecord } from '../../../domain/archive/archive-model.ts';
import { indexRecordOf } from '../../../domain/archive/index-records.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { archiveCapacity, decideEvictions } from '../../../domain/retention/archive-capacity.ts';
import { capacityForUse } from '../../../domain/values/stream-capacity.ts';
import { sumOf } from '../../../lib/sum.ts';
import { Abandoned, attempt, type Coroutine } from '../../../coroutine.ts';
import { decodeTrusted, encodeMsgpack } from '../../../wire/encoding/msgpack.ts';
import { rebuildSummary, summaryBytes, type IndexItem } from '../../archive/summary.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** Blocks in one index record. Fewer than this many of each kind have none, and a process that starts reads those themselves. */
const INDEX_BLOCKS = 64;
/** What an item of an index record takes besides its summary, and what a block's id takes in an entry. */
const ITEM_BYTES = 48;
const ID_BYTES = 12;
/** Summaries that are kept until they are indexed. Any others are rebuilt. */
const KEPT_MAX = 8_192;
/** Blocks that one pass reads to rebuild their summaries. It is twice what compaction can move in a pass. */
const READS_MAX = 1_024;

export class ArchiveIndexer {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  /** By the id of the block. */
  readonly #kept = new Map<number, IndexItem>();

  constructor(leader: ValuesLeader, keeper: StreamKeeper) {
    this.#leader = leader;
    this.#keeper = keeper;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'archive.indexed') for (const id of event.blocks) this.#kept.delete(id);
    else if (event.type === 'archive.written' || event.type === 'archive.rewritten')
      this.#keep([event.block.id, event.block.record.hash, summaryBytes(event.summary)]);
  }

  /** Throws `Abandoned`. */
  *pass(): Coroutine<void> {
    const { state, options } = this.#leader;
    const { flawedIndexes, directory } = options.directoryLoader;
    for (const [id, item] of this.#kept) if (!this.#isCurrent(item)) this.#kept.delete(id);
    // While blocks are missing too, the fault may be the broker's, and an index record may be the first to come back.
    for (const id of directory.missing.size === 0 ? flawedIndexes : []) {
      yield* this.drop(id);
      flawedIndexes.delete(id);
    }
    const indexed = sumOf(state.indexRecords.values(), ({ liveBlocks }) => liveBlocks);
    if (state.blocks.size - indexed < INDEX_BLOCKS) return;
    // Each kind of row lasts for another time, so each has index records of its own.
    const unindexed: Record<Block['kind'], Block[]> = { run: [], key: [], cold: [] };
    for (const block of state.blocks.values())
      if (indexRecordOf(state, block) === undefined) unindexed[block.kind].push(block);
    for (const blocks of Object.values(unindexed))
      if (blocks.length >= INDEX_BLOCKS) yield* this.#index(blocks);
  }

  /** Gives up an index record. A later pass indexes its blocks again. */
  *drop(id: number): Coroutine<void> {
    yield* this.#keeper.commit((context) => {
      if (context.state.indexRecords.has(id)) context.emit({ type: 'archive.unindexed', ids: [id] });
    });
  }

  /** Like `drop`, for a record that may be intact. The summaries that it has of current blocks are kept, so those need not be read. */
  *replace({ id, record }: IndexRecord): Coroutine<void> {
    const data = yield* attempt(this.#keeper.read(record));
    const items = data instanceof Uint8Array ? (decodeTrusted(data) as IndexItem[]) : [];
    // A view of a summary would keep the whole record in memory.
    for (const [block, digest, summary] of items)
      if (this.#leader.state.blocks.get(block)?.indexedIn === id)
        this.#keep([block, digest, Buffer.from(summary)]);
    yield* this.drop(id);
  }

  *#index(blocks: readonly Block[]): Coroutine<void> {
    const items: IndexItem[] = [];
    let reads = 0;
    for (const block of blocks) {
      const kept = this.#kept.get(block.id);
      if (kept === undefined && this.#keeper.damage.has(block.record)) continue;
      if (kept === undefined) reads += 1;
      if (reads > READS_MAX) return;
      const item = kept ?? (yield* this.#rebuild(block));
      if (item === null) continue;
      const bytes = sumOf([...items, item], ([, , summary]) => ITEM_BYTES + summary.length);
      if (bytes > this.#keeper.recordBytes) yield* this.#write(items.splice(0));
      if (items.push(item) === INDEX_BLOCKS) yield* this.#write(items.splice(0));
    }
  }

  *#rebuild({ id, record }: Block): Coroutine<IndexItem | null> {
    const data = yield* this.#keeper.read(record);
    if (typeof data === 'string') return null;
    const item = [id, record.hash, rebuildSummary(this.#leader.state.genesis, data)] as const;
    this.#keep(item);
    return item;
  }

  *#write(items: readonly IndexItem[]): Coroutine<void> {
    const [keeper, { state }] = [this.#keeper, this.#leader];
    const [{ load }, data] = [keeper, encodeMsgpack(items)];
    // Without the index of cold tasks, a process that starts would have to read every block of them.
    const isCold = items.some(([id]) => state.blocks.get(id)?.kind === 'cold');
    const share = load === null || isCold ? Infinity : archiveCapacity(state, load.bytesMax, 'run');
    if (load === null || data.length > Math.min(share, capacityForUse('segments', load).fill))
      throw new Abandoned('the value stream has no space for an index record');
    yield* keeper.writes.store({
      write: (writer) => writer.writeRecord(data),
      refer: (context, record) => {
        const blocks = items.filter((item) => this.#isCurrent(item)).map(([id]) => id);
        if (blocks.length === 0) return;
        context.mayBreak?.(blocks.length * ID_BYTES);
        context.emit({ type: 'archive.indexed', record, summaries: items.length, blocks });
        decideEvictions(context, load.bytesMax);
      },
    });
  }

  #keep(item: IndexItem): void {
    if (this.#kept.size < KEPT_MAX) this.#kept.set(item[0], item);
  }

  #isCurrent([id, digest]: IndexItem): boolean {
    return this.#leader.state.blocks.get(id)?.record.hash === digest;
  }
}
