/** Schemas for joining and leaving a fleet, and for listing its agents. */
import { Type, type Static } from '../validation/schema.ts';
import { encodings, type Profile } from '../../domain/base/events.ts';
import { memberStates } from '../../domain/base/statuses.ts';
import { Closed, closed } from '../views/views.ts';
import { Id, page, Text, TypeName, TypeNames } from './fields.ts';
import type { AnnouncedType } from '../../domain/types/announced-type.ts';
import { AnnouncedTypeSchema } from './announced-types.ts';

export const ProfileSchema = Closed({
  capabilities: TypeNames,
  priority: Type.Number({ minimum: -1_000_000, maximum: 1_000_000 }),
  slots: Type.Integer({ minimum: 1, maximum: 10_000 }),
  electable: Type.Boolean(),
  labels: Type.Record(TypeName, Text(255), closed),
  handles: Type.Array(Type.Union([TypeName, Type.Literal('*')]), { maxItems: 256 }),
  /** It gets only the tasks that need its code. Only the first join of a process sets this. */
  retired: Type.Optional(Type.Literal(true)),
  /** Encoding of the messages sent to its inbox. Default `json`. */
  encoding: Type.Optional(Type.Enum([...encodings])),
});

export const JoinSchema = Type.Union([
  Closed({
    kind: Type.Literal('join'),
    incarnation: Id,
    profile: ProfileSchema,
    /** Only those that the leader has asked for. */
    types: Type.Optional(Type.Array(AnnouncedTypeSchema, { maxItems: 256 })),
  }),
  Closed({ kind: Type.Literal('drain'), incarnation: Id }),
  Closed({ kind: Type.Literal('leave'), incarnation: Id }),
]);
export type JoinMessage =
  | {
      readonly kind: 'join';
      readonly incarnation: string;
      readonly profile: Profile;
      readonly types?: readonly AnnouncedType[];
    }
  | { readonly kind: 'drain' | 'leave'; readonly incarnation: string };
export const AgentsSchema = Closed({
  state: Type.Optional(Type.Enum([...memberStates])),
  capability: Type.Optional(TypeName),
  /** A substring of its id, a capability, or a label written as `zone:lon`. */
  text: Type.Optional(Text(255)),
  /** Whether all its slots are in use. */
  full: Type.Optional(Type.Boolean()),
  /** Sort order; by id if absent. `best` puts the electable agents with the highest scores first. */
  first: Type.Optional(Type.Enum(['troubled', 'best'])),
  ...page,
});
export type AgentsQuery = Static<typeof AgentsSchema>;
