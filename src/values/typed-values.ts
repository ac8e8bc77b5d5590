/** How a value whose marks are in its text gets into a request or a report. */
import { isRecord } from '../domain/base/fields.ts';
import { EncodedValue } from '../wire/encoding/encoded-value.ts';
import { fromJsonText, toJsonText } from '../wire/encoding/json-text.ts';
import { markedText, marksAfter } from '../wire/encoding/marked-text.ts';
import { copyOfPlain } from '../wire/encoding/plain.ts';
import type { PackedValue } from './marks.ts';

/** What stands for the value in a request or a report. */
export function sendable({ json, marks }: PackedValue): unknown {
  if (marks === undefined) return json;
  const type = isRecord(json) && typeof json['type'] === 'string' ? json['type'] : undefined;
  return new EncodedValue(Buffer.from(markedText(toJsonText(json), marks)), { type, hasReference: false });
}

/** A copy of what `sendable` has returned, as its receiver gets it. */
export function arriving(sent: unknown): PackedValue {
  if (!(sent instanceof EncodedValue)) return { json: copyOfPlain(sent) };
  const text = sent.text.toString();
  return { json: fromJsonText(text), marks: marksAfter(text) };
}
