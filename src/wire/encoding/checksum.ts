/** A checksum of 128 bits, which costs far less per byte than SHA-256. It detects accidental differences, but not crafted ones. */
import { createCipheriv } from 'node:crypto';

const KEY = Buffer.alloc(16);
const NONCE = Buffer.alloc(12);

/** GMAC with a fixed key, because Node's only other fast checksum has 32 bits. It is stored, so it must never change. */
export function checksumOf(data: Uint8Array): string {
  const mac = createCipheriv('aes-128-gcm', KEY, NONCE);
  mac.setAAD(data);
  mac.final();
  return mac.getAuthTag().toString('base64url');
}
