/** Schemas of the status request and of admin commands. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Id, key, reason, Text, TypeName, Version } from './fields.ts';
import { GROUP_LENGTH_MAX } from '../../domain/limits/scope-names.ts';

/** `terms` adds the history of leaders. */
export const StatusSchema = Closed({ terms: Type.Optional(Type.Boolean()) });
/** An admin command for an agent or a pause. `reason` is recorded in the ledger. */
export const AdminSchema = Closed({ id: Text(GROUP_LENGTH_MAX), reason, key });
export type AdminMessage = Static<typeof AdminSchema>;
export const RetireSchema = Closed({ ...AdminSchema.properties, retire: Type.Literal(true) });

/** Lowers the version that the open and failed tasks of a type need, or one of them, in batches. */
export const LowerSchema = Closed({
  type: TypeName,
  version: Version,
  task: Type.Optional(Id),
  /** Counts the tasks without changing them. */
  dryRun: Type.Optional(Type.Boolean()),
  reason,
});
export type LowerMessage = Static<typeof LowerSchema>;
/** `isDone` means that no such tasks remain. `ranAbove` counts the workflows among the lowered tasks that a higher version has run. */
export const LoweredSchema = Type.Object({
  count: Count,
  ranAbove: Type.Optional(Count),
  isDone: Type.Boolean(),
});

/** A number in `to` is the next sequence to read. */
export const SeekSourceSchema = Closed({
  source: TypeName,
  to: Type.Union([
    Type.Enum(['first', 'new']),
    Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER }),
  ]),
  reason,
  key,
});
/** It has a flag, so that a seek which lacks its `to` removes nothing. */
export const RemoveSourceSchema = Closed({ source: TypeName, forget: Type.Literal(true), reason, key });
/** `isAnnounced`: some agent has the source. */
export const SourceReplySchema = Type.Object({ source: Type.String(), isAnnounced: Type.Boolean() });
