/**
 * JSON text with marks, which say where the value is more than JSON (`src/values/exact.ts`). The marks follow the JSON as white space, two
 * bits in each character. Every JSON parser skips them, so HTTP, other languages and earlier releases see the plain JSON. And whatever
 * stores or moves the text, such as an upload, a cold task or a retry, keeps the marks with it and counts them towards its size.
 */
const DIGITS = ' \t\n\r';
/** Tells marks from the white space that another client may leave. */
const END = '\t\r\t\r';

const quartets = Array.from({ length: 256 }, (_, byte) =>
  [6, 4, 2, 0].map((shift) => DIGITS[(byte >> shift) & 3]).join(''),
);

export function hasMarks(text: unknown): text is string {
  return typeof text === 'string' && text.endsWith(END);
}

export function markedText(json: string, marks: string | undefined): string {
  if (marks === undefined) return json;
  let text = json;
  for (const byte of Buffer.from(marks)) text += quartets[byte] as string;
  return text + END;
}

/** What `markedText` adds. */
export function markBytesOf(marks: string | undefined): number {
  return marks === undefined ? 0 : 4 * Buffer.byteLength(marks) + END.length;
}

/** The marks that `markedText` was given. Undefined for anything else. */
export function marksAfter(text: unknown): string | undefined {
  if (!hasMarks(text)) return undefined;
  const start = text.trimEnd().length;
  const bytes = Buffer.alloc(Math.max(0, text.length - END.length - start) >> 2);
  for (let i = 0; i < 4 * bytes.length; i += 1)
    bytes[i >> 2] = ((bytes[i >> 2] as number) << 2) | DIGITS.indexOf(text.charAt(start + i));
  return bytes.toString();
}

export function withoutMarks(text: string): string {
  return hasMarks(text) ? text.trimEnd() : text;
}

/** The length of these bytes of a text without the white space at their end. */
export function trimmedLengthOf(part: Buffer): number {
  return part.findLastIndex((byte) => byte > 0x20) + 1;
}
