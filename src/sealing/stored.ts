/**
 * Seals and opens what the fleet's streams hold. A frame is stored in the MessagePack map `{ v: 127, genesis: '', sealed }`, which an older
 * release takes for an entry or a snapshot of a newer one. The map's start also tells sealed bytes from plain ones: it is neither UTF-8
 * nor the start of anything that is stored plain.
 */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { UNSEALED } from '../domain/base/key-ids.ts';
import { decodeEntry, newerEntry } from '../wire/encoding/entry.ts';
import { keyIdOf, openFrame, sealFrame, type FrameBinding } from './frame.ts';
import type { Key, Keyring } from './keys.ts';
import type { Pausable } from '../coroutine.ts';

const MAP_START = Buffer.from('\x83\xa1v\x7f\xa7genesis\xa0\xa6sealed\xc6', 'latin1');
const LENGTH_BYTES = 4;
const FRAME_AT = MAP_START.length + LENGTH_BYTES;
/** A snapshot is compressed in blocks, so that the process can do other work between them. */
const BLOCK_BYTES = 4 * 1024 ** 2;

export type OpenedBytes =
  | { readonly kind: 'plain' | 'opened'; readonly data: Uint8Array }
  | { readonly kind: 'locked'; readonly keyId: string }
  | { readonly kind: 'damaged' };

export function sealStored(key: Key, binding: FrameBinding, parts: readonly Uint8Array[]): Uint8Array {
  const frame = sealFrame(key, binding, parts);
  return Buffer.concat([MAP_START, lengthOf(frame), frame]);
}

/** Null if the stored bytes are plain. */
export function storedFrameIn(data: Uint8Array): Uint8Array | null {
  const isSealed = data[3] === MAP_START[3] && MAP_START.compare(data.subarray(0, MAP_START.length)) === 0;
  return isSealed ? data.subarray(FRAME_AT) : null;
}

/** The id of the key that stored bytes need, or null if they are a damaged frame. */
export function storedKeyOf(data: Uint8Array): string | null {
  const frame = storedFrameIn(data);
  return frame === null ? UNSEALED : keyIdOf(frame);
}

/**
 * Whoever runs NATS could write plain entries and snapshots, so those need the entry `unsealed` in the list. A plain value needs none,
 * because the ledger has its digest.
 */
export function openStored(keys: Keyring, binding: FrameBinding, data: Uint8Array): OpenedBytes {
  const frame = storedFrameIn(data);
  if (frame !== null) return openFrame(keys, binding, frame);
  if (keys.admitsUnsealed || binding.kind === 'value') return { kind: 'plain', data };
  const isGarbage = binding.kind === 'entry' && decodeEntry(data) === null && newerEntry(0, data) === null;
  return isGarbage ? { kind: 'damaged' } : { kind: 'locked', keyId: UNSEALED };
}

/** The plain bytes of an entry or a value. Damaged bytes become none, which are no entry and match no digest. */
export function bytesOf(stored: Exclude<OpenedBytes, { readonly kind: 'locked' }>): Uint8Array {
  return stored.kind === 'damaged' ? new Uint8Array(0) : stored.data;
}

/**
 * Only snapshots are compressed, because NATS can no longer do that. The size of a compressed message would tell whoever can choose a part
 * of it about the rest.
 */
export function* sealSnapshot(key: Key, binding: FrameBinding, data: Uint8Array): Pausable<Uint8Array> {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < data.length; at += BLOCK_BYTES) {
    yield;
    const block = zstdCompressSync(data.subarray(at, at + BLOCK_BYTES));
    parts.push(lengthOf(block), block);
  }
  return sealStored(key, binding, parts);
}

export function* openSnapshot(keys: Keyring, binding: FrameBinding, data: Uint8Array): Pausable<OpenedBytes> {
  const stored = openStored(keys, binding, data);
  if (stored.kind !== 'opened') return stored;
  const packed = Buffer.from(stored.data.buffer, stored.data.byteOffset, stored.data.length);
  const blocks: Uint8Array[] = [];
  for (let at = 0; at < packed.length;) {
    yield;
    const from = at + LENGTH_BYTES;
    at = from + packed.readUInt32BE(at);
    blocks.push(zstdDecompressSync(packed.subarray(from, at)));
  }
  return { kind: 'opened', data: Buffer.concat(blocks) };
}

function lengthOf({ length }: Uint8Array): Buffer {
  const bytes = Buffer.alloc(LENGTH_BYTES);
  bytes.writeUInt32BE(length);
  return bytes;
}
