/**
 * Finds the encryption keys of a process. This is the one setting that the SDK also takes from the environment: a process that overlooked
 * the variable would send its data in clear.
 */
import { invalidField } from '../../domain/base/errors.ts';
import { fileBytesMax, readText } from '../../files/read-file.ts';
import { Keyring, looksLikeKey } from '../../sealing/keys.ts';
import { formatFor } from '../../domain/base/format-table.ts';
import { UNSEALED } from '../../domain/base/key-ids.ts';

export interface EncryptionOptions {
  /**
   * Keys from `conclave encryption key`, as a list or separated by commas. The first key encrypts all data that this process sends to
   * NATS. Any of the keys can decrypt. The entry `unsealed` stands for no encryption. Default: the variable `CONCLAVE_ENCRYPTION_KEYS`, or
   * else none.
   */
  readonly encryptionKeys?: string | readonly string[] | undefined;
  /** A file with that list, which is read once. Default: the variable `CONCLAVE_ENCRYPTION_KEYS_FILE`. */
  readonly encryptionKeysFile?: string | undefined;
}

/** Undefined if the process has none. Throws `INVALID`, also for a variable that is set and empty, as when a secret is missing. */
export function keyringOf({ encryptionKeys, encryptionKeysFile }: EncryptionOptions): Keyring | undefined {
  const { CONCLAVE_ENCRYPTION_KEYS: list, CONCLAVE_ENCRYPTION_KEYS_FILE: path } = process.env;
  return (
    keyringIn(['encryptionKeys', encryptionKeys], ['encryptionKeysFile', encryptionKeysFile]) ??
    keyringIn(['CONCLAVE_ENCRYPTION_KEYS', list], ['CONCLAVE_ENCRYPTION_KEYS_FILE', path])
  );
}

function keyringIn(
  [listField, list]: readonly [string, EncryptionOptions['encryptionKeys']],
  [field, path]: readonly [string, string | undefined],
): Keyring | undefined {
  if (path === undefined) return list === undefined ? undefined : new Keyring(list, listField);
  if (list !== undefined) throw invalidField(field, `cannot be combined with ${listField}`);
  // The error about an unreadable file would quote the key.
  if (typeof path !== 'string' || path === '' || looksLikeKey(path))
    throw invalidField(field, `must be the path of a file; the keys themselves belong in ${listField}`);
  return new Keyring(readText({ field, path, bytesMax: fileBytesMax.credentials }), field);
}

/** Throws `INVALID` for an electable agent that could start a fleet which its own key cannot seal. */
export function checkFormatForKey({ formatMax }: { readonly formatMax: number }, ownKey = UNSEALED): void {
  if (ownKey !== UNSEALED && formatMax < formatFor.sealing)
    throw invalidField(
      'settings.formatMax',
      `must be at least ${formatFor.sealing} while an encryption key is first`,
    );
}
