/** Reads rows of the archive. The state may change during a read, so each result is of the state at the moment when it is returned. */
import { addressesOf, type ArchiveAddress } from '../../domain/archive/addresses.ts';
import type { Block } from '../../domain/archive/archive-model.ts';
import { blockOf, liveRowsOf } from '../../domain/archive/blocks.ts';
import type { ArchiveRow } from '../../domain/archive/rows.ts';
import { problem, type Problem } from '../../domain/base/errors.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { Reference } from '../../domain/base/stored-value.ts';
import type { Label } from '../../domain/fleet/archive-labels.ts';
import { present } from '../../lib/assert.ts';
import type { Unavailable } from '../../ports.ts';
import { Abandoned, answerTo, attempt, inLanes, run, type Coroutine } from '../../coroutine.ts';
import { decodeRow, openBlock, type OpenBlock } from '../../wire/encoding/block.ts';
import type { Flaw } from '../values/records.ts';
import type { Directory, DirectoryAnswer, RowPlace } from './directory.ts';

export interface LiveRow extends RowPlace {
  readonly row: ArchiveRow;
}

export interface RecordSource {
  /** A record's bytes, if they match its digest. Throws `Abandoned`. */
  read(record: Reference): Coroutine<Uint8Array | Flaw>;
}

interface ReaderSource extends RecordSource {
  state(): FleetState;
  directory(): Directory;
}

interface Found {
  readonly kind: 'found';
  readonly rows: Map<ArchiveAddress, LiveRow>;
}

interface BlockRows {
  readonly kind: 'rows';
  readonly rows: LiveRow[];
}

/** The row, if it is at hand. */
type RowAt = (block: Block, index: number) => ArchiveRow | undefined;

const CACHED_BYTES_MAX = 8_388_608;
/** Blocks that are being read at once: by all callers, and by one. */
const READS_MAX = 256;
const LANES = 8;
/** A row may move to another block while its block is read. */
const ROUNDS_MAX = 16;
const KEEPS_CHANGING = 'its blocks keep changing';

/** The refusal while a row cannot be read. The sender retries. */
export function archiveUnavailable({ reason }: Unavailable): Problem {
  return problem('LIMIT_REACHED', `the archive cannot be read now: ${reason}; retry later`);
}

export class ArchiveReader {
  readonly #source: ReaderSource;
  /** Both by the digest of the block. The cache has the oldest first. */
  readonly #cached = new Map<string, OpenBlock>();
  readonly #reading = new Map<string, ((outcome: OpenBlock | Unavailable) => void)[]>();
  #cachedBytes = 0;
  /** A recall asks for one row several times. */
  #latest: { readonly data: Uint8Array; readonly row: ArchiveRow } | null = null;

  constructor(source: ReaderSource) {
    this.#source = source;
  }

  lookup(address: ArchiveAddress): DirectoryAnswer {
    return this.#source.directory().lookup(address);
  }

  mayHave(block: number, label: Label): boolean {
    return this.#source.directory().mayHave(block, label);
  }

  /** Like `find`, as far as the cache can tell. */
  peek(address: ArchiveAddress): LiveRow | 'absent' | 'unread' {
    const answer = this.#confirm(address, this.#cachedRow);
    return answer === 'unknown' ? 'unread' : answer;
  }

  /** An address that the result lacks is not in the archive. Returns without yielding if it needs no read. */
  find(addresses: Iterable<ArchiveAddress>): Coroutine<Found | Unavailable> {
    return attempt(this.#find([...addresses]));
  }

  /** Call when this block has been merged or given up. Merging reads many blocks once, and would otherwise fill the cache. */
  forget({ record }: Block): void {
    const rows = this.#cached.get(record.hash);
    if (rows === undefined) return;
    this.#cached.delete(record.hash);
    this.#cachedBytes -= rows.bytes;
  }

  /** The live rows of a block, or none if it is gone. */
  rowsOf(id: number): Coroutine<BlockRows | Unavailable> {
    return attempt(this.#rowsOf(id));
  }

  *#find(addresses: readonly ArchiveAddress[]): Coroutine<Found> {
    // One call may need more blocks than the cache holds, so it keeps the rows that it has met.
    const met = new Map<string, ArchiveRow>();
    const keyOf = ({ record }: Block, index: number): string => `${record.hash} ${index}`;
    const read = this.#read.bind(this);
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const unread = new Map<Block, number[]>();
      const rowAt: RowAt = (block, index) => {
        const row = met.get(keyOf(block, index)) ?? this.#cachedRow(block, index);
        if (row === undefined) unread.getOrInsert(block, []).push(index);
        else met.set(keyOf(block, index), row);
        return row;
      };
      const rows = new Map<ArchiveAddress, LiveRow>();
      for (const address of addresses) {
        const answer = this.#confirm(address, rowAt);
        if (answer === 'unknown') throw new Abandoned('its directory is not complete yet');
        if (typeof answer !== 'string') rows.set(address, answer);
      }
      if (unread.size === 0) return { kind: 'found', rows };
      yield* inLanes(unread.entries(), Math.min(LANES, unread.size), function* ([block, indexes]) {
        const encoded = yield* read(block);
        for (const index of indexes) met.set(keyOf(block, index), rowIn(encoded, index));
      });
    }
    throw new Abandoned(KEEPS_CHANGING);
  }

  *#rowsOf(id: number): Coroutine<BlockRows> {
    for (let round = 0; round < ROUNDS_MAX; round += 1) {
      const before = this.#source.state().blocks.get(id);
      if (before === undefined) return { kind: 'rows', rows: [] };
      const encoded = yield* this.#read(before);
      const block = this.#source.state().blocks.get(id);
      if (block?.record.hash !== before.record.hash) continue;
      const rows = liveRowsOf(block).map((index) => ({ block: id, index, row: rowIn(encoded, index) }));
      return { kind: 'rows', rows };
    }
    throw new Abandoned(KEEPS_CHANGING);
  }

  /** Compares the directory's hits with the full address. */
  #confirm(address: ArchiveAddress, rowAt: RowAt): LiveRow | 'absent' | 'unread' | 'unknown' {
    const answer = this.lookup(address);
    if (answer.kind !== 'maybe') return answer.kind;
    for (const place of answer.places) {
      const row = rowAt(blockOf(this.#source.state(), place.block), place.index);
      if (row === undefined) return 'unread';
      if (addressesOf(row).includes(address)) return { ...place, row };
    }
    return this.#source.directory().covers(address) ? 'absent' : 'unknown';
  }

  readonly #cachedRow: RowAt = ({ record }, index) => {
    const data = this.#cached.get(record.hash)?.encodedRowAt(index);
    if (data === undefined) return undefined;
    if (this.#latest?.data !== data) this.#latest = { data, row: decodeRow(data) };
    return this.#latest.row;
  };

  /** Throws `Abandoned`. */
  *#read(block: Block): Coroutine<OpenBlock> {
    const { hash } = block.record;
    const cached = this.#cached.get(hash);
    if (cached !== undefined) return cached;
    if (this.#reading.size >= READS_MAX && !this.#reading.has(hash))
      throw new Abandoned('too many of its blocks are being read');
    const outcome = yield* answerTo<OpenBlock | Unavailable>((done) => {
      const waiting = this.#reading.getOrInsert(hash, []);
      if (waiting.push(done) > 1) return;
      run(attempt(this.#fetch(block)), (fetched) => {
        this.#reading.delete(hash);
        for (const each of waiting) each(fetched);
      });
    });
    if ('bytes' in outcome) return outcome;
    throw new Abandoned(outcome.reason);
  }

  *#fetch({ id, record }: Block): Coroutine<OpenBlock> {
    const data = yield* attempt(this.#source.read(record));
    if (typeof data === 'string')
      throw new Abandoned(`block ${id}, in message ${record.sequence} of the value stream, ${data}`);
    if ('reason' in data) throw new Abandoned(`the value stream cannot be used: ${data.reason}`);
    const rows = openBlock(data);
    this.#cached.set(record.hash, rows);
    this.#cachedBytes += rows.bytes;
    for (const [hash, oldest] of this.#cached) {
      if (this.#cachedBytes <= CACHED_BYTES_MAX) break;
      this.#cached.delete(hash);
      this.#cachedBytes -= oldest.bytes;
    }
    return rows;
  }
}

function rowIn(rows: OpenBlock, index: number): ArchiveRow {
  return decodeRow(present(rows.encodedRowAt(index), 'a row of a block'));
}
