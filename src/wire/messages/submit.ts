/** Schemas of the submit request. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { idempotencyKey, key, LONGEST_MS, Ms, Name, Text, PersonName, TypeName } from './fields.ts';
import { panel, people } from './votes.ts';
import { optionSchemas } from './task-options.ts';
import { typeMarks, UploadId } from './values.ts';

export const TaskSchema = Closed({
  type: TypeName,
  payload: Type.Optional(Type.Unknown()),
  ...optionSchemas,
  approval: Type.Optional(
    Closed({
      type: Type.Optional(TypeName),
      description: Type.Optional(Text(4_096)),
      quorum: Type.Optional(Type.Number({ exclusiveMinimum: 0, maximum: 1 })),
      timeoutMs: Type.Optional(Ms(LONGEST_MS)),
      voters: Type.Optional(Type.Array(PersonName, { maxItems: 256, deprecated: true })),
      ...people,
      ...panel,
    }),
  ),
});
export type TaskMessage = Static<typeof TaskSchema>;

export const ApprovalSchema = TaskSchema.properties.approval;
export type ApprovalMessage = Static<typeof ApprovalSchema>;

/** A task as the leader gets it, which may name an upload in place of its payload. */
export const SubmittedTaskSchema = Closed({
  ...TaskSchema.properties,
  payloadUpload: Type.Optional(UploadId),
  typeMarks,
});
export type SubmittedTask = Static<typeof SubmittedTaskSchema>;

/** A list of tasks, accepted all or none. */
export const SubmitManySchema = Closed({
  tasks: Type.Array(SubmittedTaskSchema, { minItems: 1 }),
  toEach: Type.Optional(
    Type.Boolean({
      description:
        'submit each task once for every agent that is alive and can run it; by default these expire ten minutes after they are due',
    }),
  ),
  agents: Type.Optional(
    Type.Array(Name, {
      description: 'with toEach: the agents that get a task, whether or not they are present',
    }),
  ),
  key,
  idempotencyKey,
});
