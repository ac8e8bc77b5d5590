/** Encryption keys: their text form, their ids, and the list that a process has. No error or property reveals a key. */
import { createHash, randomBytes } from 'node:crypto';
import { invalidField } from '../domain/base/errors.ts';
import { KEY_ID_BYTES, KEYS_MAX, UNSEALED } from '../domain/base/key-ids.ts';
import { KEY_BYTES, Xaes } from './xaes.ts';

const PREFIX = 'conclave_key_';

export interface Key {
  /** Hexadecimal. */
  readonly id: string;
  readonly cipher: Xaes;
}

/** A new random key, in its text form. */
export function newKey(): string {
  return PREFIX + randomBytes(KEY_BYTES).toString('base64url');
}

export function looksLikeKey(text: string): boolean {
  return new RegExp(`${PREFIX}[\\w-]{20}`).test(text);
}

/** A list of keys, in which the first seals and all open. */
export class Keyring {
  /** In the list's order. `UNSEALED` is among them if the list has that entry. */
  readonly ids: readonly string[];
  /** Null if the first entry is `UNSEALED`. */
  readonly first: Key | null;
  readonly admitsUnsealed: boolean;
  readonly #keys: ReadonlyMap<string, Key | null>;

  /** Entries are separated by commas or white space. Throws `INVALID` for `field`. */
  constructor(list: string | readonly string[], field = 'encryptionKeys') {
    const texts = [list].flat();
    if (!texts.every((text) => typeof text === 'string'))
      throw invalidField(field, 'must be a string or a list of strings, and none may be undefined');
    const entries = texts.flatMap((text) => text.match(/[^\s,]+/g) ?? ['']);
    if (entries.length === 0 || entries.includes(''))
      throw invalidField(field, `is empty, or has an empty entry; for no encryption, set it to ${UNSEALED}`);
    if (entries.length > KEYS_MAX) throw invalidField(field, `must have at most ${KEYS_MAX} entries`);
    const keys = entries.map((entry, i) => (entry === UNSEALED ? null : keyIn(entry, field, i)));
    this.#keys = new Map(keys.map((key) => [key?.id ?? UNSEALED, key]));
    this.ids = [...this.#keys.keys()];
    this.first = keys[0] ?? null;
    this.admitsUnsealed = this.#keys.has(UNSEALED);
  }

  /** Null for `UNSEALED`, and undefined if the list lacks this id. */
  get(id: string): Key | null | undefined {
    return this.#keys.get(id);
  }
}

function keyIn(text: string, field: string, index: number): Key {
  const bytes = Buffer.from(text.slice(PREFIX.length), 'base64url');
  // The decoder skips what it does not know, so only encoding the bytes again proves that the text was exact.
  if (bytes.length !== KEY_BYTES || PREFIX + bytes.toString('base64url') !== text)
    throw invalidField(
      field,
      `has neither a key nor ${UNSEALED} as entry ${index + 1}; \`conclave encryption key\` makes a key`,
    );
  const id = createHash('sha256').update('conclave key id').update(bytes).digest();
  return { id: id.toString('hex', 0, KEY_ID_BYTES), cipher: new Xaes(bytes) };
}
