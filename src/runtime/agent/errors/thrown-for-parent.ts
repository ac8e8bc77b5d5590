/** What a failed child tells its parent beyond the name, message and code of its error. */
import { isRecord } from '../../../domain/base/fields.ts';
import { FORMAT_UNKNOWN, formatFor } from '../../../domain/base/format-table.ts';
import { THROWN_BYTES_MAX } from '../../../wire/messages/work.ts';
import type { RunningAttempt } from '../attempts/running-attempt.ts';
import { copyOfThrown } from './copy.ts';
import { CLASSES } from './marks.ts';

const reportedAnyway = new Set(['name', 'message', 'code', 'stack', CLASSES]);

/** The stored error as JSON text, or why the parent cannot get it. */
type ForParent = { readonly text: string } | { readonly obstacle: string };

/** Null if no parent would get the error, or if it adds nothing. */
export function thrownForParent(
  { assignment, formats }: RunningAttempt,
  thrown: unknown,
  bytesMax: number,
): ForParent | null {
  if (assignment.parent === undefined || assignment.actor !== undefined) return null;
  const stored = copyOfThrown(thrown, false);
  if (!isRecord(stored)) return null;
  if (String(stored[CLASSES]) === 'Error' && Object.keys(stored).every((key) => reportedAnyway.has(key)))
    return null;
  if ((formats.reachableFormat ?? FORMAT_UNKNOWN) < formatFor.childErrors)
    return { obstacle: `that needs ledger format ${formatFor.childErrors}` };
  const text = JSON.stringify(stored);
  return Buffer.byteLength(text) <= Math.min(bytesMax, THROWN_BYTES_MAX)
    ? { text }
    : { obstacle: 'the error is too large' };
}
