/**
 * The cold rows of a past state, with a directory, for its lists. While the stream has that state's blocks, it uses those. Afterwards it
 * uses the rows in later recalls, and those present rows that were cold then and have not been recalled since.
 */
import { answerTo, Abandoned, type Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { blocksOfKind } from '../../../domain/archive/blocks-by-kind.ts';
import { bitmapOf, describeBlock, isLiveRow, liveRowsOf } from '../../../domain/archive/blocks.ts';
import { indexRecordOf } from '../../../domain/archive/index-records.ts';
import type { ColdRow } from '../../../domain/archive/rows.ts';
import { coldChainsOf } from '../../../domain/base/cold-tasks.ts';
import { ConclaveError, problemOf, type Problem } from '../../../domain/base/errors.ts';
import { chainOf } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { Reference } from '../../../domain/base/stored-value.ts';
import { present } from '../../../lib/assert.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { encodeBlock } from '../../../wire/encoding/block.ts';
import { digestOf } from '../../../wire/encoding/digest.ts';
import { decodeTrusted } from '../../../wire/encoding/msgpack.ts';
import type { BlockColumns } from '../../archive/columns.ts';
import { Directory } from '../../archive/directory.ts';
import { ArchiveReader } from '../../archive/reader.ts';
import { BLOCK_ROWS_MAX, readSummary, rebuildSummary, type IndexItem } from '../../archive/summary.ts';
import type { RunArchive } from '../../values/kept-tasks.ts';
import { partIn, type Flaw } from '../../values/records.ts';
import { ownArchive } from '../archive/own-archive.ts';
import { ColdMatches, type ColdSearch } from '../cold/cold-matches.ts';
import { recallsIn } from './recalled-rows.ts';
import type { PastSource } from './source.ts';

export class PastBlocks {
  readonly archive: RunArchive;
  /** False once a block could not be read. Compaction may have moved it. */
  isSound = true;
  /** The past state, with these blocks in place of its own. */
  readonly #state: FleetState;
  readonly #source: PastSource;
  readonly #directory: Directory;
  /** The blocks of recalled rows, by digest. */
  readonly #made = new Map<string, Uint8Array>();
  /** The cold chains of the past state that are in no block yet. */
  readonly #wanted = new Bitmap();
  #stream = '';

  private constructor(past: FleetState, source: PastSource) {
    const state = (this.#state = { ...past, blocks: new Map() });
    this.#source = source;
    this.#directory = new Directory({ state });
    const read = (record: Reference): Coroutine<Uint8Array | Flaw> => this.#readBlock(record);
    const reader = new ArchiveReader({ state: () => state, directory: () => this.#directory, read });
    this.archive = ownArchive(() => state, reader);
    for (const chain of coldChainsOf(past)) this.#wanted.set(chain);
  }

  /** Throws if the ledger or the stream cannot be read. */
  static async of(
    past: FleetState,
    source: PastSource,
    latest: () => Promise<FleetState>,
  ): Promise<PastBlocks> {
    const blocks = new PastBlocks(past, source);
    const oldest = blocksOfKind(past, 'cold').reduce(
      (min, { record }) => Math.min(min, record.sequence),
      Infinity,
    );
    // Only the oldest messages are ever purged.
    const isKept = (await source.message?.(past.valueStream?.id ?? '', oldest)) instanceof Uint8Array;
    const later = isKept ? past : await latest();
    await blocks.#addRecalled(past.sequence + 1, later);
    await blocks.#addStored(later);
    return blocks;
  }

  matchesOf(search: ColdSearch): ColdMatches {
    const matches = new ColdMatches(search, (ordinal) =>
      present(this.#directory.coldIdOf(ordinal), 'a cold task'),
    );
    for (const block of this.#state.blocks.values())
      if ((search.filter.type ?? block.type) === block.type)
        matches.addBlock(block, present(this.#directory.columnsOf(block), 'the columns of a block'));
    return matches;
  }

  async #addRecalled(from: number, { sequence: to, blocksCreated, genesis }: FleetState): Promise<void> {
    const byType = new Map<string, ColdRow[]>();
    const addBlock = (rows: ColdRow[]): void => {
      const data = encodeBlock(rows);
      const record = { sequence: 0, offset: 0, length: data.length, hash: digestOf(data) };
      this.#add(describeBlock(blocksCreated + this.#made.size, record, rows), rebuildSummary(genesis, data));
      this.#made.set(record.hash, data);
      rows.length = 0;
    };
    for await (const row of recallsIn(this.#source, { from, to })) {
      if (!this.#wanted.has(chainOf(row.id))) continue;
      this.#wanted.clear(chainOf(row.id));
      const rows = byType.getOrInsert(row.type, []);
      if (rows.push(row) === BLOCK_ROWS_MAX) addBlock(rows);
    }
    for (const rows of byType.values()) if (rows.length > 0) addBlock(rows);
  }

  async #addStored(state: FleetState): Promise<void> {
    this.#stream = state.valueStream?.id ?? '';
    for (const [index, blocks] of Map.groupBy(blocksOfKind(state, 'cold'), (each) =>
      indexRecordOf(state, each),
    )) {
      const data = index && (await this.#read(index.record));
      const items = data instanceof Uint8Array ? (decodeTrusted(data) as IndexItem[]) : [];
      const summaries = new Map(items.map(([, digest, summary]) => [digest, summary]));
      for (const block of blocks)
        this.#addWanted(block, summaries.get(block.record.hash) ?? (await this.#summaryOf(block)));
    }
  }

  async #summaryOf({ id, record }: Block): Promise<Uint8Array> {
    const data = await this.#read(record);
    if (typeof data !== 'string') return rebuildSummary(this.#state.genesis, data);
    throw new ConclaveError('LIMIT_REACHED', `block ${id} of the cold tasks ${data}; retry later`);
  }

  #addWanted(block: Block, summary: Uint8Array): void {
    const columns = readSummary(summary, () => undefined) as BlockColumns;
    const chainAt = (i: number): number => columns.numberAt('ordinal', i) - columns.numberAt('chainLead', i);
    const live = bitmapOf(block.rows, (i) => isLiveRow(block, i) && this.#wanted.has(chainAt(i)));
    const liveRows = liveRowsOf({ ...block, live }).length;
    if (liveRows > 0) this.#add({ ...block, live, liveRows }, summary);
  }

  #add(block: Block, summary: Uint8Array): void {
    this.#state.blocks.set(block.id, block);
    this.#directory.add([block.id, block.record.hash, summary]);
  }

  async #read(record: Reference): Promise<Uint8Array | Flaw> {
    const made = this.#made.get(record.hash);
    return made ?? partIn((await this.#source.message?.(this.#stream, record.sequence)) ?? null, record);
  }

  *#readBlock(record: Reference): Coroutine<Uint8Array | Flaw> {
    const read = yield* answerTo<Uint8Array | Flaw | Problem>(
      (done) => void this.#read(record).catch(problemOf).then(done),
    );
    if (read instanceof Uint8Array) return read;
    this.isSound = false;
    if (typeof read === 'string') return read;
    throw new Abandoned(read.message);
  }
}
