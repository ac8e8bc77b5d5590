/** The schemas of `sendMany`: one message to each task that matches a filter. */
import { omitted, picked } from '../../domain/base/field-tables.ts';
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

/** What a caller of the HTTP API gives. The server adds the rest. */
export const BulkSendInputSchema = Closed({
  ...recipientFilter,
  ...picked(BulkSendSchema.properties, [
    'message',
    'carried',
    'minVersion',
    'limit',
    'dryRun',
    'skipUnindexed',
  ]),
});

/** The counts are those of the whole operation. */
export const BulkSendResultSchema = Closed({
  count: Type.Integer({ minimum: 0, description: 'tasks that were sent the message, or would be' }),
  unreached: Type.Array(
    Type.Object({ reason: Type.Enum(['failed', 'mailboxFull']), count: Count, example: Type.String() }),
    { description: 'matching tasks that could not take it, by reason, with the id of the first' },
  ),
  unindexed: Type.Optional(
    Type.Integer({
      minimum: 0,
      description: 'only with where: unindexed tasks that match the rest of the filter',
    }),
  ),
});

export const BulkSendAnswerSchema = Type.Object({
  ...BulkSendResultSchema.properties,
  isDone: Type.Boolean(),
});
