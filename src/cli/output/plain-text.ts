/**
 * Sanitises untrusted text (targets, notes, errors, descriptions, labels) for a terminal. Control characters that could move
 * the cursor, set the title or change the text direction are escaped. Conclave's own colour codes are kept.
 */

/** The sequences that picocolors writes for bold, dim, red, green and yellow, and their resets. */
const ownColor = '\\u001b\\[(?:1|2|22|31|32|33|39)m';
/** C0 controls except tab and line feed, DEL, C1 controls, and bidirectional controls. */
const control = '[\\u0000-\\u0008\\u000b-\\u001f\\u007f-\\u009f\\u200e\\u200f\\u202a-\\u202e\\u2066-\\u2069]';
const withColors = new RegExp(`${ownColor}|${control}`, 'g');
const withoutColors = new RegExp(control, 'g');
const lineBreaks = /[\n\u0085\u2028\u2029]+/g;

export function plainText(text: string, hasColors: boolean): string {
  return text.replaceAll(hasColors ? withColors : withoutColors, (found) =>
    found.length > 1 ? found : `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Also replaces line breaks, so that untrusted text cannot forge a table row. */
export function plainLine(text: string, hasColors: boolean): string {
  return plainText(text.replaceAll(lineBreaks, ' '), hasColors);
}
