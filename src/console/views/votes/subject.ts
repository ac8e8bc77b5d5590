/** What a vote is about, in one line. Votes of one type often differ only in their data. */
import type { Proposal } from '../../api/shapes.ts';

/** How many characters of each proposal's data a list reads. */
export const SUBJECT_LENGTH = 400;

/** A string, which the end of a preview may cut off, and its colon if it is a key; or a number or literal. */
const token = /"((?:[^"\\]|\\u[\da-f]{4}|\\[^u])*)(?:"(:)?|.*$)|[\w.+-]+/gs;
/** The keys that the data of every task's approval has. */
const ofApproval = new Set(['type', 'target', 'payload']);

export function titleOf({ description, proposal_type: type }: Proposal): string {
  return description === '' ? type : description;
}

/** Such as `host: web-7, score: 0.9`. It reads the JSON as text, since a preview cannot be parsed. */
export function subjectOf({ data, data_preview: preview, task }: Proposal): string {
  const parts: string[] = [];
  let label = '';
  for (const [raw, quoted, colon] of (preview?.text ?? JSON.stringify(data)).matchAll(token)) {
    const text = quoted === undefined ? raw : (JSON.parse(`"${quoted}"`) as string);
    if (colon === undefined && raw !== 'null') parts.push(label + text);
    label = colon === undefined || (task !== null && ofApproval.has(text)) ? '' : `${text}: `;
  }
  return parts.join(', ');
}
