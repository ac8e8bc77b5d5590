/**
 * The entry point to the codec of users' values. A caller names the type that a value belongs to and what the value is used for.
 * `uses.ts` says how it is then written, and `kinds.ts` what can be kept.
 */
import { getOrMake } from '../lib/get-or-make.ts';
import { VALUE_DEPTH_MAX } from '../wire/encoding/plain.ts';
import type { ListedCodec, PackedCodec } from './contract.ts';
import { markedCodec } from './load-exact.ts';
import { isExact, modeOf, type MarkingType, type SentTask } from './modes.ts';
import type { TemporalOption } from './temporal-classes.ts';
import { asSent, received, type StandardSchema } from './standard-schema.ts';
import { arriving, sendable } from './typed-values.ts';
import { uses, type CodecMode, type ListedUse, type UseRules, type ValueUse } from './uses.ts';
import type { PackedValue } from './marks.ts';

export type { ReadSite, WriteSite } from './contract.ts';
export { receivedJson };
export { isMismatch } from './standard-schema.ts';
export { hasField, type Mark, type PackedValue, type Serialized } from './marks.ts';
export {
  isExact,
  modeOf,
  temporalCheck,
  valuesCheck,
  type Marking,
  type WithOpenValues,
  type ValuesOption,
} from './modes.ts';
import { receivedJson } from './json-mismatch.ts';
export type { TemporalOption } from './temporal-classes.ts';
export { arriving, sendable } from './typed-values.ts';

/** A task type, anything else with its option `values`, or the name of a mode. Null or undefined if the type is not known. */
type Owner = CodecMode | object | null | undefined;

const jsonCodec: PackedCodec = {
  write: (value, field, site) => ({
    json: asSent(value, field, VALUE_DEPTH_MAX, site?.onConverted, site?.isFromCutText),
  }),
  marksOf: () => undefined,
  read: ({ json }) => json,
  receive: (schema, { json }, field) => receivedJson(schema, json, field, { mayBeExact: true }),
};

type Codecs = Map<UseRules, PackedCodec | ListedCodec>;

const codecsWithoutTemporal: Codecs = new Map();
const codecsByTemporal = new WeakMap<object, Codecs>();

export function codecFor(type: Owner, use: ListedUse): ListedCodec;
export function codecFor(type: Owner, use: Exclude<ValueUse, ListedUse>): PackedCodec;
export function codecFor(type: Owner, use: ValueUse): PackedCodec | ListedCodec {
  const rules: UseRules = uses[use][modeOf(type)];
  if (rules.carrier === 'none') return jsonCodec;
  const temporal = (type as { readonly temporal?: TemporalOption } | null | undefined)?.temporal;
  const codecs = temporal === undefined ? codecsWithoutTemporal : codecsWith(temporal);
  let codec = codecs.get(rules);
  if (codec === undefined) codecs.set(rules, (codec = markedCodec(rules.carrier, rules, temporal)));
  return codec;
}

function codecsWith(temporal: object): Codecs {
  return getOrMake(codecsByTemporal, temporal, (): Codecs => new Map());
}

export interface MessageFields {
  readonly message: unknown;
  readonly eventMarks?: string;
  /** Tells the leader that the text has marks. It then gives the message only to an agent that reads them. */
  readonly values?: 'exact';
}

/** The fields that carry a message which the codec of this type has written. */
export function messageFields(type: Owner, sent: PackedValue): MessageFields {
  if (sent.marks === undefined) return { message: sent.json };
  return uses.message[modeOf(type)].carrier === 'beside'
    ? { message: sent.json, eventMarks: sent.marks }
    : { message: sendable(sent), values: 'exact' };
}

/** The fields of a message for a sender that copies the JSON later. Throws `INVALID` or `TOO_LARGE`. */
export function markedMessageFor(type: MarkingType | null | undefined, message: unknown): MessageFields {
  if (type === null || type === undefined) return { message };
  const sent =
    isExact(type) && message !== undefined
      ? codecFor(type, 'message').write(message, 'message')
      : { json: message, marks: type.marking?.eventMarks(message) };
  return messageFields(type, sent);
}

/** Gives a schema what `sendable` has returned, as the receiver will. Rejects with `INVALID`. */
export function checkSent<Output>(
  type: Owner,
  schema: StandardSchema<unknown, Output> | null,
  sent: unknown,
  field: string,
): Promise<Output> {
  const arrived = arriving(sent);
  // The sender has given this very value, so JSON is not the cause of a mismatch.
  if (isExact(type) && arrived.marks === undefined) return received(schema, arrived.json, field);
  const exactly = isExact(type) ? type : 'exact';
  return codecFor(arrived.marks === undefined ? 'json' : exactly, 'message').receive(schema, arrived, field);
}

/** Like `checkSent` for a payload, whose marks may be in its task. */
export function checkSentPayload(
  type: MarkingType,
  payload: unknown,
  task: SentTask,
  field: string,
): Promise<unknown> {
  return (
    type.marking?.checkPayload(arriving(payload).json, task, field) ??
    checkSent(type, type.payload, payload, field)
  );
}
