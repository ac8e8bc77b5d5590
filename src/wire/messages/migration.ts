/** The schemas of `migrate`, which brings the idle actors or instances of a type up to date. */
import { Type } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Id, TypeName } from './fields.ts';

export const MIGRATION_BATCH_MAX = 200;

/** With `limit`, it wakes the next tasks. With `woken`, it tells what has become of those. With neither, it counts. */
export const MigrateSchema = Closed({
  /** Without it, the request would be a retry. */
  migrate: Type.Literal(true),
  type: TypeName,
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: MIGRATION_BATCH_MAX })),
  /** The `next` of the previous batch. */
  cursor: Type.Optional(Count),
  woken: Type.Optional(Type.Array(Id, { maxItems: MIGRATION_BATCH_MAX })),
});

export const MigrateAnswerSchema = Type.Object({
  /** The woken tasks whose migration has not ended. */
  woken: Type.Array(Type.String()),
  /** Those whose attempt has failed or diverged. */
  failed: Type.Optional(Type.Array(Type.String())),
  /** Absent after the last batch. */
  next: Type.Optional(Count),
  /** The open and failed tasks that are not up to date. */
  outdated: Type.Optional(Count),
});
