/** What a failed child tells its parent beyond the name, message and code of its error. */
import { isRecord } from '../../../domain/base/fields.ts';
import { FORMAT_UNKNOWN, formatFor } from '../../../domain/base/format-table.ts';
import { THROWN_BYTES_MAX } from '../../../wire/messages/work.ts';
import type { RunningAttempt } from '../attempts/running-attempt.ts';
import { copyOfThrown } from './copy.ts';
import { CLASSES } from './marks.ts';

const reportedAnyway = new Set(['name', 'message', 'code', 'stack', CLASSES]);

/** The stored error as JSON text. Undefined if no parent would get it, it adds nothing, or it is too large. */
export function thrownForParent(
  { assignment, formats }: RunningAttempt,
  thrown: unknown,
  bytesMax: number,
): string | undefined {
  if (assignment.parent === undefined || assignment.actor !== undefined) return undefined;
  if ((formats.reachableFormat ?? FORMAT_UNKNOWN) < formatFor.childErrors) return undefined;
  const stored = copyOfThrown(thrown, false);
  if (!isRecord(stored)) return undefined;
  if (String(stored[CLASSES]) === 'Error' && Object.keys(stored).every((key) => reportedAnyway.has(key)))
    return undefined;
  const text = JSON.stringify(stored);
  return Buffer.byteLength(text) <= Math.min(bytesMax, THROWN_BYTES_MAX) ? text : undefined;
}
