/** Previews of large values in lists. A preview is cut from the stored JSON text, so the value is never parsed. */
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { PreviewView } from '../../../wire/views/views.ts';
import { largePreview } from '../../../domain/values/references.ts';
import {
  isLargeValue,
  isStub,
  textIn,
  type JsonText,
  type NoValue,
  type StoredValue,
} from '../../../domain/base/stored-value.ts';
import { withoutMarks } from '../../../wire/encoding/marked-text.ts';

/** What a view has beside the null that stands for a value whose text is not in memory. Null for any other value. */
export function previewInPlaceOf(stored: StoredValue | NoValue, length?: number): PreviewView | null {
  if (isLargeValue(stored)) return largePreview(stored, length);
  if (isStub(stored)) return { text: '', bytes: stored.bytes };
  stored satisfies JsonText | NoValue;
  return null;
}

/** Like `previewInPlaceOf`, but a text of more than `length` characters has a preview too. */
export function previewOf(stored: StoredValue | NoValue, length: number): PreviewView | null {
  const whole = textIn(stored);
  if (whole === undefined) return previewInPlaceOf(stored, length);
  const json = withoutMarks(whole);
  if (json.length <= length || json === 'null') return null;
  const text = firstCharacters(json, length);
  return text.length === json.length ? null : { text, bytes: Buffer.byteLength(json) };
}
