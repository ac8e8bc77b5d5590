/** The schemas of `sendMany`: one message to each task that matches a filter. */
import { omitted } from '../../domain/base/field-tables.ts';
import { Type } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Id, key, TypeName } from './fields.ts';
import { BulkSchema, taskChoice, TasksSchema } from './tasks.ts';
import { carriedFields, Label, StepKey, uploadFields, versionFields } from './workflows.ts';

/** A text search has no bound on its work. */
export const recipientFilter = {
  ...omitted(taskChoice, ['search', 'error']),
  type: TypeName,
  status: TasksSchema.properties.status,
};

/** One request sends one batch. Repeat it until the answer has `isDone`. */
export const BulkSendSchema = Closed({
  ...recipientFilter,
  /** Without it, the request would be a cancellation. */
  sendMany: Type.Literal(true),
  message: Type.Unknown(),
  eventMarks: uploadFields.eventMarks,
  values: uploadFields.values,
  typeMarks: uploadFields.typeMarks,
  ...versionFields,
  ...carriedFields,
  /** The step of a workflow that sends. The request is refused unless that attempt is open. */
  from: Type.Optional(Closed({ id: Id, attempt: Count, step: StepKey })),
  /** The first of `idempotencyKey`, `from.step` and `key` names the whole operation, and is the same in each request. */
  idempotencyKey: Type.Optional(Label),
  key,
  /** An earlier request has been answered. The leader then refuses to begin again. */
  continues: Type.Optional(Type.Literal(true)),
  /** The most messages of the whole operation. */
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER })),
  dryRun: BulkSchema.properties.dryRun,
  skipUnindexed: BulkSchema.properties.skipUnindexed,
});

/** The counts are those of the whole operation. */
export const BulkSendAnswerSchema = Type.Object({
  count: Count,
  unreached: Type.Array(
    Type.Object({ reason: Type.Enum(['failed', 'mailboxFull']), count: Count, example: Type.String() }),
  ),
  unindexed: Type.Optional(Count),
  isDone: Type.Boolean(),
});
