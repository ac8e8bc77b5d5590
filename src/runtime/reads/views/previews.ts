/** Previews of large values in lists. A preview is cut from the stored JSON text, so the value is never parsed. */
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { PreviewView } from '../../../wire/views/views.ts';
import { isLargeValue, largePreview } from '../../../domain/values/references.ts';
import { isMoved } from '../../../domain/base/value-bytes.ts';

/** The preview of a JSON text that is longer than `length` characters, or null if the value is shown whole. */
export function previewOf(json: unknown, length: number): PreviewView | null {
  if (isLargeValue(json)) return largePreview(json, length);
  if (isMoved(json)) return { text: '', bytes: json.bytes };
  if (typeof json !== 'string' || json.length <= length || json === 'null') return null;
  const text = firstCharacters(json, length);
  return text.length === json.length ? null : { text, bytes: Buffer.byteLength(json) };
}
