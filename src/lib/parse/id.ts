/** Normalises the ids of tasks and proposals. */

/**
 * Trims the text and, if it has the form of an id (26 characters of Crockford base 32), converts it to upper case. Other text is
 * not refused here: looking it up gives `NOT_FOUND`.
 */
export function normalizeId(text: string): string {
  const id = text.trim();
  return isRecordId(id) ? id.toUpperCase() : id;
}

/** Whether the text has the form of a task's or proposal's id, in any letter case. */
export function isRecordId(text: string): boolean {
  return /^[0-9a-hjkmnp-tv-z]{26}$/i.test(text);
}
