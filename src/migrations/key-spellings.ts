/** Idempotency keys that earlier releases stored under another spelling than a repeat has today. */
import type { Remembered } from '../domain/base/state.ts';
import { MARK } from './format-1/marked-digest.ts';

/** The value of an HTTP header with its quotes, perhaps behind the name of a token. */
const QUOTED = /^(?:[^:"]*:)?".*"$/;

/** A repeat finds such a key only by trying its spellings against the state, so the key must not move to the archive. */
export function isMatchedInMemory(key: string, { digest }: Remembered): boolean {
  return digest.startsWith(MARK) || (key.endsWith('"') && QUOTED.test(key));
}
