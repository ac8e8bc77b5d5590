/** The limits of large values, and how one is shown and measured. Its forms are in `base/stored-value.ts`. */
import { firstCharacters } from '../../lib/cut-text.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { LargeValue, UploadedValue } from '../base/stored-value.ts';

/** The largest value, whatever the settings. */
export const VALUE_BYTES_MAX = 33_554_432;
/** Characters of a large value's JSON text that the state keeps. */
export const PREVIEW_LENGTH = 256;

/** How views show a large value. */
export function largePreview({ preview, bytes, hash }: LargeValue | UploadedValue, length = PREVIEW_LENGTH) {
  return { text: firstCharacters(preview, length), bytes, hash };
}

/** Upper bound of the space that an upload takes in an entry. */
export function uploadedBytes({ records }: UploadedValue): number {
  return 3 * PREVIEW_LENGTH + (records.length + 4) * bytesInEntry.reference;
}
