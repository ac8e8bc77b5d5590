/** The frame in which all sealed data travels and is stored. docs/reference/sealing.md specifies it. */
import { randomFillSync } from 'node:crypto';
import { KEY_ID_BYTES } from '../domain/base/key-ids.ts';
import type { Key, Keyring } from './keys.ts';
import { NONCE_BYTES, TAG_BYTES } from './xaes.ts';

/** Begins neither UTF-8 text nor a MessagePack value. */
export const FRAME_MARK = 0xc1;
const VERSION = 1;
const ID_AT = 2;
const HEADER_BYTES = ID_AT + KEY_ID_BYTES;
const SEALED_AT = HEADER_BYTES + NONCE_BYTES;
/** How much longer a frame is than its plaintext. */
export const FRAME_BYTES = SEALED_AT + TAG_BYTES;

/** What a frame is bound to. It opens only for the same three. */
export interface FrameBinding {
  readonly fleet: string;
  readonly kind: 'message' | 'reply' | 'entry' | 'snapshot' | 'value';
  /** A message's subject, the nonce of a reply's request, the sequence of an entry or a snapshot, or the value stream's id. */
  readonly place: string | number;
}

export type Opened =
  | { readonly kind: 'opened'; readonly data: Buffer; readonly key: Key }
  /** The list lacks this key, so nothing is known about the frame's content. */
  | { readonly kind: 'locked'; readonly keyId: string }
  /** It is no frame, was altered, or is bound to something else. */
  | { readonly kind: 'damaged' };

/** A call to the system's generator costs more than the encryption of a short message. */
const nonces = Buffer.alloc(128 * NONCE_BYTES);
let noncesLeft = 0;

function freshNonce(): Buffer {
  if (noncesLeft === 0) noncesLeft = randomFillSync(nonces).length;
  noncesLeft -= NONCE_BYTES;
  return nonces.subarray(noncesLeft, noncesLeft + NONCE_BYTES);
}

/** Seals the concatenation of `parts`. Only test vectors set `nonce`. */
export function sealFrame(
  key: Key,
  binding: FrameBinding,
  parts: readonly Uint8Array[],
  nonce: Uint8Array = freshNonce(),
): Buffer {
  const associated = associatedData(key, binding);
  const sealed = key.cipher.encrypt(nonce, parts, associated);
  return Buffer.concat([associated.subarray(0, HEADER_BYTES), nonce, ...sealed]);
}

export function openFrame(keys: Keyring, binding: FrameBinding, frame: Uint8Array): Opened {
  const keyId = keyIdOf(frame);
  if (keyId === null) return { kind: 'damaged' };
  const key = keys.get(keyId) ?? null;
  if (key === null) return { kind: 'locked', keyId };
  const nonce = frame.subarray(HEADER_BYTES, SEALED_AT);
  const data = key.cipher.decrypt(nonce, frame.subarray(SEALED_AT), associatedData(key, binding));
  return data === null ? { kind: 'damaged' } : { kind: 'opened', data, key };
}

/** For a person who has a frame without its binding. Nothing may act on the result, which is not authenticated. */
export function peekAtFrame({ cipher }: Key, frame: Uint8Array): Buffer {
  return cipher.decryptUnverified(frame.subarray(HEADER_BYTES, SEALED_AT), frame.subarray(SEALED_AT));
}

/** Null if the bytes are not a frame. */
export function keyIdOf(frame: Uint8Array): string | null {
  const isFrame = frame.length >= FRAME_BYTES && frame[0] === FRAME_MARK && frame[1] === VERSION;
  return isFrame ? hexOf(frame, ID_AT, HEADER_BYTES) : null;
}

/** In hexadecimal. */
export function nonceOf(frame: Uint8Array): string {
  return hexOf(frame, HEADER_BYTES, SEALED_AT);
}

function hexOf({ buffer, byteOffset }: Uint8Array, from: number, to: number): string {
  return Buffer.from(buffer, byteOffset + from, to - from).toString('hex');
}

/** The frame's header, and then its binding. Neither a fleet's name nor a kind has a space, so no two bindings have the same text. */
function associatedData({ id }: Key, { fleet, kind, place }: FrameBinding): Buffer {
  const text = `${fleet} ${kind} ${place}`;
  const data = Buffer.allocUnsafe(HEADER_BYTES + Buffer.byteLength(text));
  data[0] = FRAME_MARK;
  data[1] = VERSION;
  data.write(id, ID_AT, 'hex');
  data.write(text, HEADER_BYTES);
  return data;
}
