/**
 * A summary is what a directory needs of one block: the hash of each address with the number of its row, and a Bloom filter of the rows'
 * labels or, for cold tasks, their columns. The event of a block carries its summary, and an index record holds those of many blocks. Both are stored, so a change of the
 * layout or of a hash needs a new ledger format.
 *
 * The layout, in big-endian order: the filter's length (2 bytes), the filter, and for each address its hash (2 and 4) and its row (1).
 * With columns, it begins with `COLUMNS_MARK` (2), their length (4) and the columns, in place of the filter and its length.
 */
import { hash } from 'node:crypto';
import { addressesOf, type ArchiveAddress } from '../../domain/archive/addresses.ts';
import type { ArchiveRow } from '../../domain/archive/rows.ts';
import { labelsOf, type Label } from '../../domain/fleet/archive-labels.ts';
import { decodeBlock, decodeRow } from '../../wire/encoding/block.ts';
import { chainOf } from '../../domain/base/ids.ts';
import { taskOfRow } from '../../domain/fleet/archived-runs.ts';
import { BlockColumns, encodeColumns } from './columns.ts';
import { SHARDS } from './place-table.ts';

/** An index record is a MessagePack list of these. The digest is that of the block's record. */
export type IndexItem = readonly [block: number, digest: string, summary: Uint8Array];

export const BLOCK_ROWS_MAX = 128;

const LENGTH_BYTES = 2;
const COLUMNS_MARK = 0xffff;
const COLUMNS_START = 6;
const ENTRY_BYTES = 7;
/** With these two, less than one block in a thousand is read in vain. */
const FILTER_BITS_PER_LABEL = 16;
const FILTER_PROBES = 8;
/** Bounds the directory's memory. A block with more than 512 labels is read in vain more often. */
const FILTER_BYTES_MAX = 1_024;
const FILTER_BYTES_MIN = 8;

/** 44 bits, as `PlaceTable` takes them. They depend on the ledger's genesis, so names that collide in one fleet do not in another. */
export function hashOf(genesis: string, address: ArchiveAddress): [shard: number, rest: number] {
  // A text is far cheaper to make than a buffer.
  const digest = hash('sha256', keyed(genesis, address), 'binary');
  const pairAt = (at: number): number => (digest.charCodeAt(at) << 8) | digest.charCodeAt(at + 1);
  return [pairAt(0) % SHARDS, (pairAt(2) << 16) | pairAt(4)];
}

/** Lists know a cold task by its ordinal, which is in the address of its id unless the task continues a chain. */
export function addressOfSuccessor(ordinal: number): ArchiveAddress {
  return `successor ${ordinal}` as ArchiveAddress;
}

/** In base64, as events have it. */
export function summaryOf(genesis: string, rows: readonly ArchiveRow[]): string {
  const tasks = rows.flatMap((row) => (row.kind === 'cold' ? taskOfRow(row) : []));
  const entries = rows.flatMap((row, index) => addressesOf(row).map((address) => ({ address, index })));
  for (const [index, { ordinal, spec }] of tasks.entries())
    if (ordinal !== chainOf(spec.id)) entries.push({ address: addressOfSuccessor(ordinal), index });
  const hasColumns = tasks.length > 0;
  const head = hasColumns ? encodeColumns(tasks) : filterOf(genesis, new Set(rows.flatMap(labelsOf)));
  const start = hasColumns ? COLUMNS_START : LENGTH_BYTES;
  const summary = Buffer.alloc(start + head.length + ENTRY_BYTES * entries.length);
  summary.writeUInt16BE(hasColumns ? COLUMNS_MARK : head.length);
  if (hasColumns) summary.writeUInt32BE(head.length, LENGTH_BYTES);
  summary.set(head, start);
  let at = start + head.length;
  for (const { address, index } of entries) {
    const [shard, rest] = hashOf(genesis, address);
    at = summary.writeUInt16BE(shard, at);
    at = summary.writeInt32BE(rest, at);
    at = summary.writeUInt8(index, at);
  }
  return summary.toString('base64');
}

export function summaryBytes(summary: string): Uint8Array {
  return Buffer.from(summary, 'base64');
}

/** From the bytes of a block. */
export function rebuildSummary(genesis: string, data: Uint8Array): Uint8Array {
  return summaryBytes(summaryOf(genesis, decodeBlock(data).map(decodeRow)));
}

/** Calls `visit` for each address. Returns the columns, or the filter with one character for each byte, which takes far less heap than a typed array. */
export function readSummary(
  { buffer, byteOffset, length }: Uint8Array,
  visit: (shard: number, rest: number, index: number) => void,
): BlockColumns | string {
  const view = new DataView(buffer, byteOffset, length);
  const hasColumns = view.getUint16(0) === COLUMNS_MARK;
  const [start, size] = hasColumns
    ? [COLUMNS_START, view.getUint32(LENGTH_BYTES)]
    : [LENGTH_BYTES, view.getUint16(0)];
  for (let at = start + size; at < length; at += ENTRY_BYTES)
    visit(view.getUint16(at), view.getInt32(at + 2), view.getUint8(at + 6));
  const head = Buffer.from(buffer, byteOffset + start, size);
  return hasColumns ? new BlockColumns(head) : head.toString('latin1');
}

/** The bits that a label sets, before they are reduced to the length of a filter. */
export function probesOf(genesis: string, label: Label): number[] {
  const digest = hash('sha256', keyed(genesis, label), 'buffer');
  return Array.from({ length: FILTER_PROBES }, (_, i) => digest.readUInt32BE(4 * i));
}

export function passesFilter(filter: string, probes: readonly number[]): boolean {
  const isSet = (probe: number): boolean =>
    (filter.charCodeAt((probe >>> 3) % filter.length) & (1 << (probe & 7))) !== 0;
  return filter !== '' && probes.every(isSet);
}

function filterOf(genesis: string, labels: ReadonlySet<Label>): Buffer {
  const wanted = Math.max(FILTER_BYTES_MIN, Math.ceil((labels.size * FILTER_BITS_PER_LABEL) / 8));
  const filter = Buffer.alloc(labels.size === 0 ? 0 : Math.min(FILTER_BYTES_MAX, wanted));
  for (const label of labels)
    for (const probe of probesOf(genesis, label)) {
      const at = (probe >>> 3) % filter.length;
      filter[at] = (filter[at] ?? 0) | (1 << (probe & 7));
    }
  return filter;
}

function keyed(genesis: string, text: string): string {
  return `${genesis} ${text}`;
}
