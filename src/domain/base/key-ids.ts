/** The ids of encryption keys. An id reveals nothing of its key, so it may be stored, logged and shown. */
import { problem, type Problem } from './errors.ts';

/** Stands for no encryption: in a list of keys, and wherever a key's id is expected. */
export const UNSEALED = 'unsealed';
export const KEY_ID_BYTES = 8;
export const KEY_ID_PATTERN = `^(?:[0-9a-f]{${2 * KEY_ID_BYTES}}|${UNSEALED})$`;
/** Entries in one list of keys. */
export const KEYS_MAX = 16;
/** The list of a process that was given none. */
export const NO_KEYS: readonly string[] = [UNSEALED];

/** Continues the name of something stored, such as `entry 7 of the ledger`, which this process cannot open. */
export function lockedText(keyId: string): string {
  return keyId === UNSEALED
    ? `is not sealed, and this process lacks the entry ${UNSEALED} in its encryptionKeys`
    : `is sealed with key ${keyId}, which this process lacks in its encryptionKeys`;
}

/** What the refusal of a receiver with these keys means to the sender. */
export function refusedForKey(keyIds: readonly string[]): Problem {
  const sealing = keyIds.filter((id) => id !== UNSEALED);
  const message =
    sealing.length === 0
      ? `the fleet has no encryption key, and this process seals its requests: give the fleet the key, or put ${UNSEALED} first in encryptionKeys`
      : `the fleet accepts only requests with these encryption keys: ${keyIds.join(', ')}; put one of them first in encryptionKeys or CONCLAVE_ENCRYPTION_KEYS`;
  return { ...problem('NO_KEY', message), isLasting: true };
}

/** Whether a process with these ids in its list has any key, and so must keep users' names out of what NATS can read. */
export function holdsKey(keyIds: readonly string[] | undefined): boolean {
  return keyIds?.some((id) => id !== UNSEALED) === true;
}
