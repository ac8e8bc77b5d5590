/** The `as` of a call. It travels beside the message as JSON text, so no content of a message can pass for it. */
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { plain } from '../encoding/plain.ts';

const CALLER_BYTES_MAX = 1_024;

/** Throws `INVALID`. */
export function callerText(as: unknown): string {
  const copy = plain(as, { field: 'as' });
  if (!isRecord(copy)) throw invalidField('as', "must be an object, such as { user: 'ada' }");
  const text = JSON.stringify(copy);
  const bytes = Buffer.byteLength(text);
  if (bytes > CALLER_BYTES_MAX)
    throw invalidField('as', `has ${bytes} bytes as JSON, and the limit is ${CALLER_BYTES_MAX}`);
  return text;
}

/** Throws `INVALID` unless `callerText` could have returned this text. */
export function checkCallerText(text: string, field: string): void {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    parsed = null;
  }
  if (!isRecord(parsed) || Buffer.byteLength(text) > CALLER_BYTES_MAX)
    throw invalidField(field, `must be the JSON text of an object, of at most ${CALLER_BYTES_MAX} bytes`);
}
