/**
 * Says which live rows of the archive may have an address, without a read. It is a cache of facts that never change: the block with this id
 * and digest has these hashes. Which blocks exist, and which rows are live, it always asks the replica's present state. So it stays valid
 * when uncommitted entries are discarded or a snapshot is adopted, and then lacks only the blocks that it has never seen.
 */
import { addressOfId, mayBeIn, addressOfName, type ArchiveAddress } from '../../domain/archive/addresses.ts';
import type { Block } from '../../domain/archive/archive-model.ts';
import { blockOf, isLiveRow } from '../../domain/archive/blocks.ts';
import type { LedgerEvent } from '../../domain/base/events.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { Label } from '../../domain/fleet/archive-labels.ts';
import { sumOf } from '../../lib/sum.ts';
import { timeOrderedId, chainOf, type TaskId } from '../../domain/base/ids.ts';
import type { BlockColumns } from './columns.ts';
import { PlaceTable } from './place-table.ts';
import {
  addressOfSuccessor,
  BLOCK_ROWS_MAX,
  hashOf,
  passesFilter,
  probesOf,
  readSummary,
  summaryBytes,
  type IndexItem,
} from './summary.ts';

export interface RowPlace {
  readonly block: number;
  readonly index: number;
}

export type DirectoryAnswer =
  | { readonly kind: 'absent' }
  /** Equal hashes prove nothing, so the rows must be read. If none has the address, `covers` says whether it is absent. */
  | { readonly kind: 'maybe'; readonly places: readonly RowPlace[] }
  | { readonly kind: 'unknown' };

interface KnownBlock {
  readonly id: number;
  readonly digest: string;
  /** The columns of cold tasks, or else a Bloom filter. */
  readonly contents: BlockColumns | string;
}

/** A sweep visits every entry, so it waits until this share of the known blocks is gone. */
const STALE_SHARE = 1 / 16;
/** It also allocates every shard anew, however small the table is, so it waits for this many more. */
const STALE_BLOCKS_MIN = 256;
/** While more blocks are missing, every miss is unknown, whatever their types. */
const COMPARED_MAX = 256;
/** At most: an id and a name, or a key and a ticket. */
const ADDRESSES_PER_ROW = 2;
const LABELS_KEPT = 16;

export class Directory {
  readonly #replica: { readonly state: FleetState };
  /** A place in the table is `slot * BLOCK_ROWS_MAX + index`. Slot 0 is never used, because a place must be positive. */
  readonly #table = new PlaceTable();
  readonly #slots: (KnownBlock | undefined)[] = [undefined];
  readonly #freeSlots: number[] = [];
  readonly #byId = new Map<number, KnownBlock>();
  /** The ids of the state's blocks whose summaries it lacks. */
  readonly #missing = new Set<number>();
  /** The table of blocks from which `#missing` was computed. A replica that replaces its state has another. */
  #compared: FleetState['blocks'] | null = null;
  /** A list tests every block for the same few labels. */
  readonly #probes = new Map<Label, readonly number[]>();

  /** A request looks one address up several times. */
  #latest: { address: ArchiveAddress; genesis: string; hash: ReturnType<typeof hashOf> } | null = null;

  constructor(replica: { readonly state: FleetState }) {
    this.#replica = replica;
  }

  get missing(): ReadonlySet<number> {
    const { blocks } = this.#replica.state;
    if (blocks === this.#compared) return this.#missing;
    this.#compared = blocks;
    this.#missing.clear();
    for (const { id } of blocks.values())
      if (this.#descriptorOf(this.#byId.get(id)) === undefined) this.#missing.add(id);
    return this.#missing;
  }

  /** The size of its hash tables. */
  get bytes(): number {
    return this.#table.bytes;
  }

  get isSweepDue(): boolean {
    if (this.missing.size === 0 && this.#table.isOversized) return true;
    const known = this.#slots.length - 1 - this.#freeSlots.length;
    const current = this.#replica.state.blocks.size - this.missing.size;
    return known - current > STALE_BLOCKS_MIN + STALE_SHARE * known;
  }

  /** Call after the event, or its whole entry, has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'archive.written' || event.type === 'archive.rewritten') {
      this.add([event.block.id, event.block.record.hash, summaryBytes(event.summary)]);
      if ('from' in event) for (const { id } of event.from ?? []) this.#forgetIfGone(id);
    } else if (event.type === 'archive.dropped') for (const { id } of event.blocks) this.#forgetIfGone(id);
    else if (event.type === 'archive.recalled' || event.type === 'archive.forgotten')
      this.#forgetIfGone(event.block);
  }

  /** Reserves space for the missing summaries. It pauses like `sweep`. */
  reserve(): Generator<number, void> {
    const { blocks } = this.#replica.state;
    return this.#table.reserve(ADDRESSES_PER_ROW * sumOf(this.missing, (id) => blocks.get(id)?.rows ?? 0));
  }

  /** Ignores the summary unless the state has this very block. */
  add([id, digest, summary]: IndexItem): void {
    if (this.#replica.state.blocks.get(id)?.record.hash !== digest) return;
    this.#missing.delete(id);
    if (this.#byId.get(id)?.digest === digest) return;
    const slot = this.#freeSlots.pop() ?? this.#slots.length;
    const contents = readSummary(summary, (shard, rest, index) =>
      this.#table.add(shard, rest, slot * BLOCK_ROWS_MAX + index),
    );
    const known = { id, digest, contents };
    this.#slots[slot] = known;
    this.#byId.set(id, known);
  }

  lookup(address: ArchiveAddress): DirectoryAnswer {
    const { blocks, genesis } = this.#replica.state;
    if (blocks.size === 0) return { kind: 'absent' };
    if (this.#latest?.address !== address || this.#latest.genesis !== genesis)
      this.#latest = { address, genesis, hash: hashOf(genesis, address) };
    const places: RowPlace[] = [];
    for (const place of this.#table.placesOf(...this.#latest.hash)) {
      const block = this.#descriptorOf(this.#slots[slotOf(place)]);
      const index = place % BLOCK_ROWS_MAX;
      if (block !== undefined && isLiveRow(block, index)) places.push({ block: block.id, index });
    }
    if (places.length > 0) return { kind: 'maybe', places };
    return this.covers(address) ? { kind: 'absent' } : { kind: 'unknown' };
  }

  /** Whether it has the summary of every block that could have this address. */
  covers(address: ArchiveAddress): boolean {
    const { missing } = this;
    if (missing.size > COMPARED_MAX) return false;
    for (const id of missing) {
      const block = this.#replica.state.blocks.get(id);
      if (block !== undefined && mayBeIn(block, address)) return false;
    }
    return true;
  }

  /** False only if no row of the block has this label. */
  mayHave(id: number, label: Label): boolean {
    const known = this.#byId.get(id);
    if (typeof known?.contents !== 'string' || this.#descriptorOf(known) === undefined) return true;
    if (this.#probes.size > LABELS_KEPT) this.#probes.clear();
    const probes = this.#probes.getOrInsertComputed(label, () =>
      probesOf(this.#replica.state.genesis, label),
    );
    return passesFilter(known.contents, probes);
  }

  /** For a block of cold tasks. Undefined while its summary is missing. */
  columnsOf({ id, record }: Block): BlockColumns | undefined {
    const known = this.#byId.get(id);
    return known?.digest === record.hash && typeof known.contents !== 'string' ? known.contents : undefined;
  }

  /** The address of the name of this cold task, if it has one and a block that it knows has the task. */
  coldNameOf(id: TaskId): ArchiveAddress | undefined {
    const { state } = this.#replica;
    const answer = this.lookup(addressOfId(id));
    for (const { block: number, index } of answer.kind === 'maybe' ? answer.places : []) {
      const block = blockOf(state, number);
      const columns = this.columnsOf(block);
      if (columns === undefined || chainOf(columns.idAt(index, state.genesis)) !== chainOf(id)) continue;
      const name = columns.names()[index] ?? '';
      return name === '' ? undefined : addressOfName(block.type, name);
    }
    return undefined;
  }

  /** The id of the cold task with this ordinal, if a block that it knows has one. */
  coldIdOf(ordinal: number): TaskId | undefined {
    const { genesis } = this.#replica.state;
    const idAt = (address: ArchiveAddress): TaskId | undefined => {
      const answer = this.lookup(address);
      for (const { block, index } of answer.kind === 'maybe' ? answer.places : []) {
        const columns = this.columnsOf(blockOf(this.#replica.state, block));
        if (columns?.numberAt('ordinal', index) === ordinal) return columns.idAt(index, genesis);
      }
      return undefined;
    };
    const firstOfChain = timeOrderedId({ kind: 'task', at: 0, genesis, ordinal });
    return idAt(addressOfId(firstOfChain)) ?? idAt(addressOfSuccessor(ordinal));
  }

  /** Frees the memory of blocks that are gone. It pauses with the number of entries that it has visited, and must be run to its end. */
  *sweep(): Generator<number, void> {
    const stale: number[] = [];
    for (const [slot, known] of this.#slots.entries()) {
      if (known === undefined || this.#descriptorOf(known) !== undefined) continue;
      if (this.#byId.get(known.id) === known) this.#byId.delete(known.id);
      this.#slots[slot] = undefined;
      stale.push(slot);
    }
    yield* this.#table.retain((place) => this.#slots[slotOf(place)] !== undefined);
    for (const slot of stale) this.#freeSlots.push(slot);
  }

  /** Undefined if the state lacks the block, or has other bytes under its id. */
  #descriptorOf(known: KnownBlock | undefined): Block | undefined {
    if (known === undefined || this.#byId.get(known.id) !== known) return undefined;
    const block = this.#replica.state.blocks.get(known.id);
    return block?.record.hash === known.digest ? block : undefined;
  }

  #forgetIfGone(id: number): void {
    if (!this.#replica.state.blocks.has(id)) this.#missing.delete(id);
  }
}

function slotOf(place: number): number {
  return Math.floor(place / BLOCK_ROWS_MAX);
}
