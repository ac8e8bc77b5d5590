/**
 * XAES-256-GCM (https://c2sp.org/XAES-256-GCM): AES-256-GCM under a key that is derived from the first half of a 24-byte nonce. Nonces of
 * that length can be random for any number of messages, whereas those of plain GCM allow 2^32 messages for each key.
 */
import { createCipheriv, createDecipheriv, type Cipheriv } from 'node:crypto';

export const KEY_BYTES = 32;
export const NONCE_BYTES = 24;
export const TAG_BYTES = 16;
const BLOCK_BYTES = 16;
const HALF = NONCE_BYTES / 2;
const gcm = { authTagLength: TAG_BYTES };

export class Xaes {
  /** AES-256 of single blocks, which carries no state from one call to the next. */
  readonly #block: Cipheriv;
  /** The two inputs of the derivation for a nonce of zeros, already masked with CMAC's first subkey. */
  readonly #masks = Buffer.alloc(2 * BLOCK_BYTES);
  readonly #inputs = Buffer.alloc(2 * BLOCK_BYTES);

  constructor(key: Uint8Array) {
    this.#block = createCipheriv('aes-256-ecb', key, null).setAutoPadding(false);
    const zero = this.#block.update(Buffer.alloc(BLOCK_BYTES));
    const subkey = zero.map((byte, i) => (byte << 1) | ((zero[i + 1] ?? 0) >> 7));
    subkey[BLOCK_BYTES - 1] = (subkey[BLOCK_BYTES - 1] ?? 0) ^ (((zero[0] ?? 0) >> 7) * 0x87);
    for (const counter of [1, 2]) {
      const start = [0, counter, 'X'.charCodeAt(0), 0];
      this.#masks.set(
        subkey.map((byte, i) => byte ^ (start[i] ?? 0)),
        (counter - 1) * BLOCK_BYTES,
      );
    }
  }

  /** The ciphertext of each part of the plaintext, and then the tag. A nonce must never be used twice. */
  encrypt(nonce: Uint8Array, parts: readonly Uint8Array[], associated: Uint8Array): Buffer[] {
    const cipher = createCipheriv('aes-256-gcm', this.#keyFor(nonce), nonce.subarray(HALF), gcm);
    cipher.setAAD(associated);
    const sealed = parts.map((part) => cipher.update(part));
    cipher.final();
    return [...sealed, cipher.getAuthTag()];
  }

  /** `sealed` is the ciphertext followed by the tag. Returns null unless the tag is right. */
  decrypt(nonce: Uint8Array, sealed: Uint8Array, associated: Uint8Array): Buffer | null {
    const length = sealed.length - TAG_BYTES;
    if (length < 0) return null;
    const cipher = createDecipheriv('aes-256-gcm', this.#keyFor(nonce), nonce.subarray(HALF), gcm);
    cipher.setAAD(associated).setAuthTag(sealed.subarray(length));
    const plain = cipher.update(sealed.subarray(0, length));
    try {
      cipher.final();
    } catch {
      // The library reports a wrong tag by throwing.
      return null;
    }
    return plain;
  }

  /** Skips the tag, so the result may be forged. Only for showing a message whose associated data is unknown. */
  decryptUnverified(nonce: Uint8Array, sealed: Uint8Array): Buffer {
    const cipher = createDecipheriv('aes-256-gcm', this.#keyFor(nonce), nonce.subarray(HALF), gcm);
    return cipher.update(sealed.subarray(0, -TAG_BYTES));
  }

  #keyFor(nonce: Uint8Array): Buffer {
    const inputs = this.#inputs;
    inputs.set(this.#masks);
    for (let i = 0, at = BLOCK_BYTES - HALF; i < HALF; i += 1, at += 1) {
      const byte = nonce[i] ?? 0;
      inputs[at] = (inputs[at] ?? 0) ^ byte;
      inputs[at + BLOCK_BYTES] = (inputs[at + BLOCK_BYTES] ?? 0) ^ byte;
    }
    return this.#block.update(inputs);
  }
}
