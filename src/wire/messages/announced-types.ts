/** The schemas of an announced type, derived from `src/domain/types/announced-type.ts`. */
import { assertNever } from '../../lib/assert.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import {
  METHODS_MAX,
  typeFields,
  typeKinds,
  type AnnouncedType,
  type FieldKind,
  type TypeSchemas,
} from '../../domain/types/announced-type.ts';
import { HANDLERS_MAX } from '../../domain/versions/versions.ts';
import { Type, type OptionalSchemas, type TSchema } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Text, TypeName, Version } from './fields.ts';
import { optionSchemas } from './task-options.ts';
import { YEAR_MS } from '../../lib/duration.ts';

/** The options that a type gives to a task. */
export const DefaultsSchema = Closed(optionSchemas);

const AnyObject = Type.Record(Type.String(), Type.Unknown());
const one = (description: string) =>
  Type.Optional(Type.Record(Type.String(), Type.Unknown(), { description }));
const byName = (description: string) => Type.Optional(Type.Record(Type.String(), AnyObject, { description }));
const schemaFields = {
  payload: one("of a task's payload, or a machine's input"),
  result: one("of a task's result"),
  messages: one("of a workflow's messages, or a machine's events"),
  answers: byName('of the reply to each type of request'),
  methods: byName('of the argument of each method'),
  events: one('of the events that an actor emits'),
} satisfies Record<keyof TypeSchemas, TSchema>;

function schemaOf(kind: FieldKind, description: string, defaults: TSchema): TSchema {
  switch (kind) {
    case 'name':
      return Type.String({ ...TypeName, description });
    case 'kind':
      return Type.Enum([...typeKinds], { description });
    case 'version':
      return Type.Integer({ ...Version, description });
    case 'versions':
      return Type.Array(Version, { maxItems: HANDLERS_MAX - 1, description });
    case 'flag':
      return Type.Literal(true, { description });
    case 'duration':
      return Type.Integer({ minimum: 1, maximum: YEAR_MS, description });
    case 'texts':
      return Type.Array(Text(NAME_LENGTH_MAX), { maxItems: METHODS_MAX, description });
    case 'defaults':
      return Type.Union([Type.Literal('computed'), defaults], { description });
    case 'schemas':
      return Type.Object(schemaFields, { description });
    default:
      return assertNever(kind);
  }
}

const rows = Object.entries(typeFields);

/** It is open, so that an agent of a later release can join. The leader checks the defaults, and drops the fields that it does not know. */
export const AnnouncedTypeSchema = Type.Object(
  Object.fromEntries(
    rows.map(([name, { value, help, isRequired }]) => {
      const schema = schemaOf(value, help, AnyObject);
      return [name, isRequired === true ? schema : Type.Optional(schema)];
    }),
  ),
) as unknown as TSchema & { '~value': AnnouncedType };

/** The fields as a view has them. */
export const viewedTypeSchemas = Object.fromEntries(
  rows.map(([name, { value, help }]) => [name, Type.Optional(schemaOf(value, help, DefaultsSchema))]),
) as OptionalSchemas<AnnouncedType>;

/** Answers a join in place of accepting it: the agent must repeat it with the announcements of these types, in at most `bytesMax`. */
export const WantedTypesSchema = Type.Object({
  term: Count,
  wantedTypes: Type.Array(TypeName),
  bytesMax: Count,
  /** Absent if the leader would drop the field `index`, and keep the rest under the digest of the whole. */
  storesIndex: Type.Optional(Type.Boolean()),
});
