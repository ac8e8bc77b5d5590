/**
 * JSON text with marks, which say where the value is more than JSON (`src/values/exact.ts`). The marks follow the JSON as white space, two
 * bits in each character. Every JSON parser skips them, so HTTP and other languages see the plain JSON. And whatever
 * stores or moves the text, such as an upload, a cold task or a retry, keeps the marks with it and counts them towards its size.
 *
 * Type marks are those of the Python package, which reads a value by its annotation. They end differently, so the SDK of every release takes
 * their text for plain JSON. A message in JSON cannot hold white space, and has them in the field `typeMarks` beside the value.
 */
const DIGITS = ' \t\n\r';
/** Tells marks from the white space that another client may leave. */
const END = '\t\r\t\r';
const TYPE_END = '\t\r\t\n';

const quartets = Array.from({ length: 256 }, (_, byte) =>
  [6, 4, 2, 0].map((shift) => DIGITS[(byte >> shift) & 3]).join(''),
);

export function hasMarks(text: unknown): text is string {
  return typeof text === 'string' && text.endsWith(END);
}

export function hasAnyMarks(text: string): boolean {
  return text.endsWith(END) || text.endsWith(TYPE_END);
}

export function markedText(json: string, marks: string | undefined): string {
  return joined(json, marks, END);
}

export function typeMarkedText(json: string, typeMarks: string | undefined): string {
  return joined(json, typeMarks, TYPE_END);
}

function joined(json: string, marks: string | undefined, end: string): string {
  if (marks === undefined) return json;
  let text = json;
  for (const byte of Buffer.from(marks)) text += quartets[byte] as string;
  return text + end;
}

/** What `markedText` adds. */
export function markBytesOf(marks: string | undefined): number {
  return marks === undefined ? 0 : 4 * Buffer.byteLength(marks) + END.length;
}

/** The marks that `markedText` was given. Undefined for anything else. */
export function marksAfter(text: unknown): string | undefined {
  return hasMarks(text) ? decodedMarks(text) : undefined;
}

/** The marks that `typeMarkedText` was given. Undefined for anything else. */
export function typeMarksAfter(text: unknown): string | undefined {
  return typeof text === 'string' && text.endsWith(TYPE_END) ? decodedMarks(text) : undefined;
}

function decodedMarks(text: string): string {
  const start = text.trimEnd().length;
  const bytes = Buffer.alloc(Math.max(0, text.length - END.length - start) >> 2);
  for (let i = 0; i < 4 * bytes.length; i += 1)
    bytes[i >> 2] = ((bytes[i >> 2] as number) << 2) | DIGITS.indexOf(text.charAt(start + i));
  return bytes.toString();
}

export function withoutMarks(text: string): string {
  return hasAnyMarks(text) ? text.trimEnd() : text;
}

/** The length of these bytes of a text without the white space at their end. */
export function trimmedLengthOf(part: Buffer): number {
  return part.findLastIndex((byte) => byte > 0x20) + 1;
}
