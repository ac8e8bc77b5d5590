/**
 * The sizes of a stored value that depend on its form. What the form itself takes in memory or in a snapshot does not: that is
 * `valueBytes`.
 */
import { valueBytes } from './value-bytes.ts';
import {
  isLargeValue,
  isStub,
  isUploaded,
  type AnyValue,
  type JsonText,
  type LargeValue,
  type NoValue,
  type StoredValue,
} from './stored-value.ts';

/** What the value takes once it is back from its segment, and so in an assignment. A large value counts only with its reference and its edit. */
export function storedBytes(stored: StoredValue | NoValue): number {
  return isStub(stored) ? stored.bytes : valueBytes(stored satisfies JsonText | LargeValue | NoValue);
}

/** The part of `storedBytes` that has left memory. */
export function movedBytes(stored: StoredValue): number {
  if (isStub(stored)) return stored.bytes - valueBytes(stored.edit);
  stored satisfies JsonText | LargeValue;
  return 0;
}

/** The size of the JSON text, wherever it lies. Estimated unless the value is large. */
export function fullBytes(stored: AnyValue | NoValue): number {
  if (isLargeValue(stored) || isUploaded(stored) || isStub(stored)) return stored.bytes;
  return valueBytes(stored satisfies JsonText | NoValue);
}
