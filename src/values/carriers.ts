/** Makes the codec for a use that has marks. */
import type { ListedCodec, PackedCodec, ReadSite } from './contract.ts';
import { deserialize, lostClassAt } from './deserialize.ts';
import { packed, packedIfRefused, packedMarks, receivedExactly, unpacked } from './exact.ts';
import { marksIn, marksOf, receivedWithMarks, withMarks } from './sent-values.ts';
import { needsMark, serialize } from './serialize.ts';
import { asSent } from './standard-schema.ts';
import type { UseRules } from './uses.ts';
import type { TemporalOption } from './temporal-classes.ts';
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
  list: (rules, temporal): ListedCodec => ({
    write: (value, field, site = {}) => serialize(value, field, rules, site),
    read: (stored, field, site = {}) => deserialize(stored, field, withTemporal(site, temporal)),
    needsMark: (value) => needsMark(value, rules),
    needsExactValues: (marks) =>
      marks?.some(([, kind, data]) => kind === 'key' || kindOfMark(kind, data)?.group !== undefined) === true,
    lostClassAt,
    listed: ({ json, marks }) => ({ value: json, ...(marks !== undefined && { marks: marksIn(marks) }) }),
  }),
} satisfies Record<
  Exclude<UseRules['carrier'], 'none'>,
  (rules: UseRules, temporal: TemporalOption) => unknown
>;

export function markedCodec(
  carrier: keyof typeof carriers,
  rules: UseRules,
  temporal: TemporalOption,
): PackedCodec | ListedCodec {
  return carriers[carrier](rules, temporal);
}

function withTemporal(site: ReadSite, temporal: TemporalOption): ReadSite {
  return temporal === undefined ? site : { ...site, temporal };
}

function textCodec(rules: UseRules, temporal?: TemporalOption): PackedCodec {
  const none = withTemporal({}, temporal);
  return {
    write: (value, field, site = {}) => packed(value, field, rules, site),
    marksOf: (value, field) => packedMarks(value, field, rules),
    read: (stored, field, site = {}) => unpacked(stored, field, withTemporal(site, temporal)),
    receive: (schema, sent, field, site) =>
      receivedExactly(schema, sent, field, rules, site === undefined ? none : withTemporal(site, temporal)),
  };
}
