/** A block of the archive: a deflated MessagePack list of rows. Each row is encoded by itself, so a lookup decodes only the one it needs. */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { ArchiveRow } from '../../domain/archive/rows.ts';
import { decodeTrusted, encodeMsgpack } from './msgpack.ts';

/** A row is measured before it is written, and never changes. */
const encodings = new WeakMap<ArchiveRow, Uint8Array>();

export function encodeRow(row: ArchiveRow): Uint8Array {
  const data = encodings.get(row) ?? encodeMsgpack(row);
  encodings.set(row, data);
  return data;
}

export function decodeRow(data: Uint8Array): ArchiveRow {
  return decodeTrusted(data) as ArchiveRow;
}

export function encodeBlock(rows: readonly ArchiveRow[]): Uint8Array {
  return deflateRawSync(encodeMsgpack(rows.map(encodeRow)));
}

/** The encoded rows. The data must have matched its digest. */
export function decodeBlock(data: Uint8Array): Uint8Array[] {
  return decodeTrusted(inflateRawSync(data)) as Uint8Array[];
}
