/** A snapshot's manifest: its size, chunk size and hash, as JSON. It is the last part to be stored. */
import { createHash } from 'node:crypto';
import type { Clock } from '../ports.ts';
import type { Coroutine } from '../coroutine.ts';

/** Largest snapshot. */
export const snapshotBytesMax = 256 * 1024 ** 2;

export interface Manifest {
  readonly sequence: number;
  readonly bytes: number;
  /** Size of each chunk. The last one may be shorter. */
  readonly chunkBytes: number;
  /** SHA-256 of the whole snapshot, hexadecimal. */
  readonly hash: string;
}

const version = 1;
const hashForm = /^[0-9a-f]{64}$/;
/** Bytes hashed per event-loop turn: about ten milliseconds of work. */
const hashedBytes = 4 * 1024 ** 2;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function chunkCount({ bytes, chunkBytes }: Manifest): number {
  return Math.ceil(bytes / chunkBytes);
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  return encoder.encode(JSON.stringify({ v: version, ...manifest }));
}

/** Returns null unless the data is a valid manifest of this version. */
export function decodeManifest(data: Uint8Array): Manifest | null {
  let value: unknown;
  try {
    value = JSON.parse(decoder.decode(data));
  } catch {
    // Not JSON, so not a manifest. The caller reports it.
    return null;
  }
  if (typeof value !== 'object' || value === null) return null;
  const { v, sequence, bytes, chunkBytes, hash } = value as Partial<Record<string, unknown>>;
  if (v !== version || !isCount(sequence) || !isCount(bytes) || !isCount(chunkBytes)) return null;
  if (bytes > snapshotBytesMax || chunkBytes === 0) return null;
  return typeof hash === 'string' && hashForm.test(hash) ? { sequence, bytes, chunkBytes, hash } : null;
}

/** SHA-256, hexadecimal. Yields to the event loop between blocks. */
export function* contentHash(data: Uint8Array, clock: Clock): Coroutine<string> {
  const hash = createHash('sha256');
  for (let at = 0; at < data.length; at += hashedBytes) {
    if (at > 0) yield (done) => clock.setTimeout(() => done(null), 0);
    hash.update(data.subarray(at, at + hashedBytes));
  }
  return hash.digest('hex');
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
