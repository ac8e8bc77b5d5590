/** How a value whose marks are in its text gets into a request or a report, and from an assignment to its handler. */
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

/** The member of a handler's task and context that has the payload with its marks. The same symbol in every copy of this package. */
export const packedPayloadKey: unique symbol = Symbol.for('conclave.packedPayload');

interface HasPackedPayload {
  readonly [packedPayloadKey]?: PackedValue;
}

/** A wrapper's copy of the task lacks that member, while its copy of the context keeps it. */
export function passPackedPayload(task: object, context: object): void {
  const sent = (task as HasPackedPayload)[packedPayloadKey];
  if (sent !== undefined) Object.assign(context, { [packedPayloadKey]: sent });
}

/** The marks describe the payload that was sent, and not one that a wrapper has put in its place. */
export function packedPayloadOf(payload: unknown, context: object): PackedValue {
  const sent = (context as HasPackedPayload)[packedPayloadKey];
  return sent !== undefined && sent.json === payload ? sent : { json: payload };
}
