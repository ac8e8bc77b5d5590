/** Payloads, messages, answers and results between typed ends. The type of the task that they go to, or come from, says whether they are exact. */
import { isRecord } from '../domain/base/fields.ts';
import { EncodedValue } from '../wire/encoding/encoded-value.ts';
import { fromJsonText, toJsonText } from '../wire/encoding/json-text.ts';
import { markedText, marksAfter } from '../wire/encoding/marked-text.ts';
import { copyOfPlain } from '../wire/encoding/plain.ts';
import type { PackedValue, Unpacking } from './exact.ts';
import { packed, unpacked } from './load-exact.ts';
import { received, type StandardSchema } from './standard-schema.ts';

/** Takes whatever may be a task type. */
export function isExact(type: unknown): boolean {
  return isRecord(type) && type['values'] === 'exact';
}

/** The check of the option `values`, for `checkNames`. */
export function valuesCheck(value: unknown): string | null {
  return value === 'exact' || value === 'json' ? null : "must be 'exact' or 'json'";
}

export type ValuesOption = 'exact' | 'json' | undefined;

/** What stands for the value in a request or a report. */
export function sendable({ json, marks }: PackedValue): unknown {
  if (marks === undefined) return json;
  const type = isRecord(json) && typeof json['type'] === 'string' ? json['type'] : undefined;
  return new EncodedValue(Buffer.from(markedText(toJsonText(json), marks)), { type, hasReference: false });
}

/** Like `asSent`, with the marks of what JSON lacks. */
export function sentExactly(value: unknown, field: string): unknown {
  return sendable(packed(value, field));
}

/** The fields of a message. One with marks tells the leader so, which then gives it only to an agent that reads them. */
export function messageFields(sent: PackedValue): { readonly message: unknown; readonly values?: 'exact' } {
  return { message: sendable(sent), ...(sent.marks !== undefined && { values: 'exact' as const }) };
}

export function exactMessage(message: unknown): ReturnType<typeof messageFields> {
  return messageFields(packed(message, 'message'));
}

/** A copy of what `asSent` or `sentExactly` has returned, as its receiver gets it. */
export function arriving(sent: unknown): PackedValue {
  if (!(sent instanceof EncodedValue)) return { json: copyOfPlain(sent) };
  const text = sent.text.toString();
  return { json: fromJsonText(text), marks: marksAfter(text) };
}

/** A reader that does not know the type as exact gets the JSON. */
export function marksFor(type: unknown, { marks }: Pick<PackedValue, 'marks'>): string | undefined {
  return isExact(type) ? marks : undefined;
}

/** Like `received`. The schema gets the exact value, and the JSON only if it refuses that. */
export function receivedExactly<Output>(
  schema: StandardSchema<unknown, Output> | null,
  sent: PackedValue,
  field: string,
  how?: Unpacking,
): Promise<Output> {
  return sent.marks === undefined
    ? received(schema, sent.json, field)
    : receivedMarked(schema, sent, field, how);
}

async function receivedMarked<Output>(
  schema: StandardSchema<unknown, Output> | null,
  sent: PackedValue,
  field: string,
  how: Unpacking | undefined,
): Promise<Output> {
  return await receivedOrJson(schema, { exact: unpacked(sent, field, how), json: sent.json }, field);
}

/** If the schema refuses both, the error is about the exact value. */
export async function receivedOrJson<Output>(
  schema: StandardSchema<unknown, Output> | null,
  { exact, json }: Record<'exact' | 'json', unknown>,
  field: string,
): Promise<Output> {
  try {
    return await received(schema, exact, field);
  } catch (refusal) {
    // A schema that was written for JSON may also throw at another value, as `z.preprocess((text) => text.trim(), …)` does.
    return await received(schema, copyOfPlain(json), field).catch(() => Promise.reject(refusal as Error));
  }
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
