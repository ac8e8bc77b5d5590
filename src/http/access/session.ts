/**
 * Sessions: a token as a browser keeps it once its owner has typed it in. A cookie holds the token and the end of the
 * session, sealed with a key that is made from the token's digest. So each server with the same file of tokens can open
 * it and none has to remember it; who reads the file can make none; and without its line in the file it opens nothing.
 * See docs/internals/design.md.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { identify, type TokenEntry } from './tokens.ts';

export interface Session {
  readonly identity: TokenEntry;
  /** Milliseconds since 1970. */
  readonly endsAt: number;
}

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Made of `A-Za-z0-9_-.`. The entry is that of the token. */
export function seal(token: string, of: { readonly entry: TokenEntry; readonly endsAt: number }): string {
  const { entry, endsAt } = of;
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, keyOf(entry), nonce, { authTagLength: TAG_BYTES });
  const text = Buffer.concat([cipher.update(`${endsAt} ${token}`), cipher.final()]);
  return `${entry.name}.${Buffer.concat([nonce, cipher.getAuthTag(), text]).toString('base64url')}`;
}

/** Null: it has ended, was changed, or its token is not among these. */
export function unseal(
  sealed: string,
  of: { readonly tokens: readonly TokenEntry[]; readonly now: number },
): Session | null {
  const [name, bytes = ''] = sealed.split('.', 2);
  for (const entry of of.tokens.filter((each) => each.name === name)) {
    const [, end, token = ''] =
      /^(\d+) (.*)$/s.exec(opened(entry, Buffer.from(bytes, 'base64url')) ?? '') ?? [];
    const endsAt = Number(end);
    // The key could be made from the file; the token cannot.
    const identity = identify([entry], token);
    if (identity !== null && endsAt > of.now) return { identity, endsAt };
  }
  return null;
}

function opened(entry: TokenEntry, bytes: Buffer): string | null {
  const nonce = bytes.subarray(0, NONCE_BYTES);
  const tag = bytes.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES);
  if (tag.length < TAG_BYTES) return null;
  const decipher = createDecipheriv(CIPHER, keyOf(entry), nonce, { authTagLength: TAG_BYTES });
  try {
    const text = decipher.setAuthTag(tag).update(bytes.subarray(NONCE_BYTES + TAG_BYTES));
    return Buffer.concat([text, decipher.final()]).toString();
  } catch {
    // Another token of this name has sealed it, or somebody has changed it.
    return null;
  }
}

function keyOf({ sha256 }: TokenEntry): Buffer {
  return Buffer.from(hkdfSync('sha256', Buffer.from(sha256, 'hex'), '', 'conclave session', KEY_BYTES));
}
