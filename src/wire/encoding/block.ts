/**
 * A block of the archive: a deflated MessagePack list of rows. Each row is encoded by itself, so a lookup decodes only the one it needs.
 *
 * Cold rows are read at random, and inflating all of them would be most of a recall. So they are deflated in groups, with the start of the
 * first row as a preset dictionary. Such a block is `GROUPED`, and then a MessagePack list of the dictionary and the groups.
 */
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import type { ArchiveRow } from '../../domain/archive/rows.ts';
import { sumOf } from '../../lib/sum.ts';
import { decodeBinaries, decodeTrusted, encodeMsgpack } from './msgpack.ts';

export interface OpenBlock {
  /** The memory that it keeps. */
  readonly bytes: number;
  encodedRowAt(index: number): Uint8Array | undefined;
}

type Groups = [dictionary: Uint8Array, ...groups: Uint8Array[]];

/** No deflated data begins with this byte. */
const GROUPED = 0xff;
const GROUP_ROWS = 16;
const DICTIONARY_BYTES_MAX = 1_024;
/** Few inflated rows still hold on to a whole buffer of zlib. */
const BUFFER_BYTES = 16_384;
/** What a view of a group takes. */
const VIEW_BYTES = 128;
const GROUP_BUFFER_BYTES_MAX = 262_144;

/** A row never changes, and is measured before it is written, recalled or merged. */
const encodings = new WeakMap<ArchiveRow, Uint8Array>();
/** Neighbours are often read in turn. */
let latest: { readonly group: Uint8Array; readonly rows: Uint8Array[] } | undefined;
/** A guess at the size of the next inflated group. If a group exceeds its buffer, zlib allocates a second one, and a third to join them. */
let groupBytes = BUFFER_BYTES;

export function encodeRow(row: ArchiveRow): Uint8Array {
  const data = encodings.get(row) ?? encodeMsgpack(row);
  encodings.set(row, data);
  return data;
}

export function decodeRow(data: Uint8Array): ArchiveRow {
  const row = decodeTrusted(data) as ArchiveRow;
  // A view would keep its whole group alive for as long as the row. That memory is outside the heap, and brings full collections forward.
  encodings.set(row, new Uint8Array(data));
  return row;
}

export function encodeBlock(rows: readonly ArchiveRow[]): Uint8Array {
  const encoded = rows.map(encodeRow);
  const dictionary = encoded[0]?.subarray(0, DICTIONARY_BYTES_MAX);
  if (dictionary === undefined || rows[0]?.kind !== 'cold' || rows.length <= GROUP_ROWS)
    return deflateRawSync(encodeMsgpack(encoded));
  const groups: Uint8Array[] = [];
  for (let from = 0; from < rows.length; from += GROUP_ROWS)
    groups.push(deflateRawSync(encodeMsgpack(encoded.slice(from, from + GROUP_ROWS)), { dictionary }));
  return Buffer.concat([Uint8Array.of(GROUPED), encodeMsgpack([dictionary, ...groups])]);
}

/** The encoded rows. The data must have matched its digest. */
export function decodeBlock(data: Uint8Array): Uint8Array[] {
  if (data[0] !== GROUPED) return inflated(data);
  const [dictionary, ...groups] = decodeBinaries(data.subarray(1)) as Groups;
  return groups.flatMap((group) => inflated(group, dictionary));
}

/** For reading single rows. It inflates a group only when one of its rows is asked for. */
export function openBlock(data: Uint8Array): OpenBlock {
  if (data[0] !== GROUPED) {
    const rows = inflated(data);
    return {
      bytes: BUFFER_BYTES + sumOf(rows, ({ length }) => length),
      encodedRowAt: (index) => rows[index],
    };
  }
  // The data may be a part of a larger buffer.
  const own = Buffer.allocUnsafeSlow(data.length - 1);
  own.set(data.subarray(1));
  const [dictionary, ...groups] = decodeBinaries(own) as Groups;
  return {
    bytes: own.length + VIEW_BYTES * groups.length,
    encodedRowAt(index) {
      const group = groups[Math.floor(index / GROUP_ROWS)];
      if (group === undefined) return undefined;
      if (latest?.group !== group) latest = { group, rows: inflated(group, dictionary) };
      return latest.rows[index % GROUP_ROWS];
    },
  };
}

function inflated(data: Uint8Array, dictionary?: Uint8Array): Uint8Array[] {
  if (dictionary === undefined) return decodeBinaries(inflateRawSync(data));
  const group = inflateRawSync(data, { dictionary, chunkSize: groupBytes });
  groupBytes = Math.min(GROUP_BUFFER_BYTES_MAX, group.length + (group.length >> 3) + constants.Z_MIN_CHUNK);
  return decodeBinaries(group);
}
