/** Makes the codec for a use that has marks. */
import type { ListedCodec, PackedCodec } from './contract.ts';
import { deserialize, lostClassAt } from './deserialize.ts';
import { packed, packedIfRefused, packedMarks, receivedExactly, unpacked } from './exact.ts';
import { marksIn, marksOf, receivedWithMarks, withMarks } from './sent-values.ts';
import { needsMark, serialize } from './serialize.ts';
import { asSent } from './standard-schema.ts';
import type { UseRules } from './uses.ts';
import { kindOfMark } from './kinds.ts';

const carriers = {
  text: textCodec,
  textIfRefused: (rules): PackedCodec => ({
    ...textCodec(rules),
    write: (value, field, site = {}) => packedIfRefused(value, field, rules, site),
  }),
  beside: (rules): PackedCodec => ({
    write: (value, field) => ({ marks: marksOf(value, field, rules), json: asSent(value, field) }),
    marksOf: (value, field) => marksOf(value, field, rules),
    read: ({ json, marks }, field, site) => withMarks({ json, marks, field }, site?.errors ?? []),
    receive: (schema, { json, marks }, field, site) =>
      receivedWithMarks(schema, { json, marks, field }, site?.errors ?? []),
  }),
  list: (rules): ListedCodec => ({
    write: (value, field, site = {}) => serialize(value, field, rules, site),
    read: (stored, field, site = {}) => deserialize(stored, field, site),
    needsMark: (value) => needsMark(value, rules),
    needsExactValues: (marks) =>
      marks?.some(([, kind, data]) => kind === 'key' || kindOfMark(kind, data)?.group !== undefined) === true,
    lostClassAt,
    listed: ({ json, marks }) => ({ value: json, ...(marks !== undefined && { marks: marksIn(marks) }) }),
  }),
} satisfies Record<Exclude<UseRules['carrier'], 'none'>, (rules: UseRules) => unknown>;

export function markedCodec(carrier: keyof typeof carriers, rules: UseRules): PackedCodec | ListedCodec {
  return carriers[carrier](rules);
}

function textCodec(rules: UseRules): PackedCodec {
  return {
    write: (value, field, site = {}) => packed(value, field, rules, site),
    marksOf: (value, field) => packedMarks(value, field, rules),
    read: unpacked,
    receive: receivedExactly,
  };
}
