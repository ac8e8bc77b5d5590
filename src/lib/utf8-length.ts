/** The size of text in UTF-8, for code that must also run without Node's `Buffer`. */

const beyondAscii = /[\x80-\uffff]/;
/** From this length on, Node counts many times faster. */
const NATIVE_LENGTH_MIN = 1_024;
/** Below this length, a loop has ended before the pattern would have begun. Most texts are short names of fields. */
const PATTERN_LENGTH_MIN = 24;
const native = (globalThis as { Buffer?: { byteLength(text: string): number } }).Buffer;

/** With a `stride` above 1, estimates the size from every `stride`th code unit. */
export function utf8Length(text: string, stride = 1): number {
  if (stride === 1 && text.length >= NATIVE_LENGTH_MIN && native !== undefined)
    return native.byteLength(text);
  if (stride === 1 && text.length >= PATTERN_LENGTH_MIN && !beyondAscii.test(text)) return text.length;
  let extra = 0;
  for (let i = 0; i < text.length; i += stride) {
    const unit = text.charCodeAt(i);
    // Each half of a surrogate pair accounts for two of its four bytes.
    if (unit >= 0x80) extra += unit < 0x800 || (unit >= 0xd800 && unit <= 0xdfff) ? 1 : 2;
  }
  return text.length + extra * stride;
}
