/**
 * The key that a caller has chosen for a submit or proposal lasts for three days after its work has ended. For its window it is a key
 * like any other. After that it is renewed as the key of a message is, and is the first to be evicted, in memory and in the archive.
 */
import type { Remembered } from '../base/request-fields.ts';
import { KEY_LIFE_WANTED_MS } from './keys-model.ts';

/** In place of a task type, for all such keys together. The type of a task has no spaces. */
export const OF_SUBMITS = 'submits and proposals';

/** The ledger time at which the key's work has ended, provided that it is not open. */
export function workEndOf({ ended, expiresAt, windowMs = 0 }: Remembered): number {
  return ended?.at ?? expiresAt - windowMs;
}

/** The ledger time at which the key expires, unless its work is open. */
export function lifeEndOf(remembered: Remembered): number {
  return remembered.isLasting === true ? workEndOf(remembered) + KEY_LIFE_WANTED_MS : remembered.expiresAt;
}
