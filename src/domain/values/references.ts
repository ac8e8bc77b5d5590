/**
 * How the state refers to values in the value stream. A task holds a `LargeValue`, which names the content and never changes. Where
 * the content lies is in `FleetState.values`, so compaction changes no task.
 */
import { firstCharacters } from '../../lib/cut-text.ts';
import { bytesInEntry } from '../base/sizes.ts';
import { storedBytes } from '../base/value-bytes.ts';

/** The largest value, whatever the settings. */
export const VALUE_BYTES_MAX = 33_554_432;
/** Characters of a large value's JSON text that the state keeps. */
export const PREVIEW_LENGTH = 256;

/** The stored form of a large value. Any other stored value is a string, so users' data is never mistaken for one. */
export interface LargeValue {
  /** SHA-256 of its JSON text, in base64url. */
  readonly hash: string;
  readonly bytes: number;
  /** The start of its JSON text. */
  readonly preview: string;
}

/** A record: a run of bytes in one message of the stream. */
export interface Reference {
  readonly sequence: number;
  readonly offset: number;
  readonly length: number;
  /** Digest of the record's bytes. */
  readonly hash: string;
}

/** A value that the stream has acknowledged, and that the ledger does not know yet. It appears in requests, never in the state. */
export interface UploadedValue extends LargeValue {
  /** Id of the stream that it was written to. */
  readonly stream: string;
  readonly records: readonly Reference[];
}

export function isLargeValue(stored: unknown): stored is LargeValue {
  return typeof stored === 'object' && stored !== null && 'hash' in stored && 'preview' in stored;
}

/** How views show a large value. */
export function largePreview({ preview, bytes, hash }: LargeValue, length = PREVIEW_LENGTH) {
  return { text: firstCharacters(preview, length), bytes, hash };
}

export function isUploaded(stored: unknown): stored is UploadedValue {
  return isLargeValue(stored) && 'records' in stored;
}

/** An upload as its holder will have it. Any other value is returned as it is. */
export function heldForm(stored: unknown): unknown {
  return isUploaded(stored) ? { hash: stored.hash, bytes: stored.bytes, preview: stored.preview } : stored;
}

/** The size of a stored value, wherever it lies. Estimated unless it is large. */
export function fullBytes(stored: unknown): number {
  return isLargeValue(stored) ? stored.bytes : storedBytes(stored);
}

/** Upper bound of the space that an upload takes in an entry. */
export function uploadedBytes({ records }: UploadedValue): number {
  return 3 * PREVIEW_LENGTH + (records.length + 4) * bytesInEntry.reference;
}
