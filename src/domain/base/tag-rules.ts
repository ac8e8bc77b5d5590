/** The syntax and the limits of tags. It imports nothing of the state, so the table of task options can use it. */
import { hasLoneSurrogate } from '../../lib/cut-text.ts';

/** The tags that a task was submitted with, and those that its code has added. */
export const OWN_TAGS_MAX = 10;
/** `apply` uses it, so changing it needs a new ledger format. */
export const INHERITED_TAGS_MAX = 40;
export const TAG_LENGTH_MAX = 128;

const CONTROLS = String.raw`\x00-\x1f\x7f-\x9f`;
/** Forms trim what is typed, so a tag with a space at either end could not be searched for. */
export const TAG_PATTERN = String.raw`^[^\s${CONTROLS}](?:[^${CONTROLS}]*[^\s${CONTROLS}])?$`;
/** Completes "must be …". */
export const TAG_RULE = `text of 1 to ${TAG_LENGTH_MAX} characters, without control characters or a space at either end`;

const tag = new RegExp(TAG_PATTERN);

export function isTag(text: unknown): text is string {
  return (
    typeof text === 'string' && text.length <= TAG_LENGTH_MAX && tag.test(text) && !hasLoneSurrogate(text)
  );
}
