/** The short form in which a record lists further steps that were running: see `JournalEntry.alsoBeside`. */
import { hash } from 'node:crypto';

const DIGEST_LENGTH = 7;
/** Together they are no longer than a name. The next record lists any others. */
export const LISTED_STEPS_MAX = 32;

export function stepDigestOf(name: string): string {
  return hash('sha1', name, 'base64url').slice(0, DIGEST_LENGTH);
}

export function* stepDigestsIn(list: string): Iterable<string> {
  for (let at = 0; at < list.length; at += DIGEST_LENGTH) yield list.slice(at, at + DIGEST_LENGTH);
}
