/** Checks what a handler passes to `write` and `log`, and encodes it once, as the JSON members that follow a piece's number. */
import { ConclaveError, problemOf } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { LOG_TAIL_BYTES } from '../../domain/output/records.ts';
import { detached, truncated } from '../../lib/cut-text.ts';
import { PIECE_BYTES_MAX, type Withdrawal } from '../../wire/messages/output.ts';
import { plain } from '../../wire/encoding/plain.ts';

export interface EncodedPiece {
  readonly members: string;
  /** Size of the user's data as JSON. */
  readonly bytes: number;
  /** Of a log line: the end of its text and fields, as it is stored after a failure. */
  readonly line?: string;
}

/** A line that is too long is cut to this many characters, which fit even if all need escapes. */
const CUT_LINE_LENGTH = 8_192;

const VALUE_MEMBERS = '"kind":"value","value":';

/** The JSON of a piece's value, or null for a log line. */
export function valueJsonOf({ members }: EncodedPiece): string | null {
  return members.startsWith(VALUE_MEMBERS) ? members.slice(VALUE_MEMBERS.length) : null;
}

/** Throws `INVALID` or `TOO_LARGE`. */
export function encodeValue(value: unknown): EncodedPiece {
  const json = JSON.stringify(plain(value ?? null, { field: 'value' }));
  const bytes = Buffer.byteLength(json);
  // The quotes do not count, so that a string of exactly the limit fits.
  if (bytes - 2 <= PIECE_BYTES_MAX) return { members: VALUE_MEMBERS + json, bytes };
  throw new ConclaveError(
    'TOO_LARGE',
    `the value has ${bytes} bytes as JSON, and write takes up to ${PIECE_BYTES_MAX}; write it in several pieces`,
  );
}

/** Never throws: a log line must not fail its task. */
export function encodeLog(given: unknown, fields: unknown): EncodedPiece {
  const text = textOf(given).toWellFormed();
  const json = fields === undefined || fields === null ? null : fieldsJson(fields);
  const line = detached((json === null ? text : `${text} ${json}`).slice(-LOG_TAIL_BYTES - 1));
  const whole = logPiece(text, json);
  if (whole.bytes <= PIECE_BYTES_MAX) return { ...whole, line };
  const cut = truncated(text, CUT_LINE_LENGTH);
  const shorter = logPiece(cut, json);
  if (shorter.bytes <= PIECE_BYTES_MAX) return { ...shorter, line };
  return { ...logPiece(cut, omitted(`a log line is at most ${PIECE_BYTES_MAX} bytes`)), line };
}

export function withStep(line: EncodedPiece, step: string, stepTry: object | undefined): EncodedPiece {
  const json = JSON.stringify(step) + (stepTry === undefined ? '' : `,"stepTry":${JSON.stringify(stepTry)}`);
  return { ...line, members: `${line.members},"step":${json}`, bytes: line.bytes + Buffer.byteLength(json) };
}

/** Announces that a try's pieces are withdrawn. It is a log line, so that a reader that ignores `withdraws` still shows it. */
export function encodeWithdrawal(withdrawal: Withdrawal): EncodedPiece {
  const text = `a step is tried again, and writes again what it wrote from piece ${withdrawal.try} on`;
  const { members, bytes } = logPiece(text, null);
  return { members: `${members},"withdraws":${JSON.stringify(withdrawal)}`, bytes };
}

function logPiece(text: string, fields: string | null): EncodedPiece {
  const data = JSON.stringify(text) + (fields === null ? '' : `,"fields":${fields}`);
  return { members: `"kind":"log","text":${data}`, bytes: Buffer.byteLength(data) };
}

function textOf(given: unknown): string {
  try {
    if (typeof given === 'string' || given instanceof Error) return String(given);
    return given === undefined ? '' : JSON.stringify(plain(given));
  } catch {
    return '(a value that cannot be converted to text)';
  }
}

function fieldsJson(given: unknown): string {
  try {
    const fields = plain(withErrorTexts(given), { field: 'fields' });
    return JSON.stringify(isRecord(fields) ? fields : { value: fields });
  } catch (error) {
    return omitted(problemOf(error).message);
  }
}

/** `log('failed', { error })` is the most common use of fields, and an error has no enumerable message. */
function withErrorTexts(given: unknown): unknown {
  if (given instanceof Error) return { error: String(given) };
  if (!isRecord(given) || !Object.values(given).some((each) => each instanceof Error)) return given;
  const entries = Object.entries(given);
  return Object.fromEntries(entries.map(([key, each]) => [key, each instanceof Error ? String(each) : each]));
}

function omitted(reason: string): string {
  return JSON.stringify({ fieldsOmitted: truncated(reason, 1_024) });
}
