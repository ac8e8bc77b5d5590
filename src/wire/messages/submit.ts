/** Schemas of the submit request. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { idempotencyKey, key, LONGEST_MS, Ms, Name, Text, TypeName } from './fields.ts';
import { panel, people, ProposeSchema } from './votes.ts';
import { optionSchemas } from './task-options.ts';
import { typeMarks, UploadId } from './values.ts';

const approvalFields = {
  type: Type.Optional(TypeName),
  description: Type.Optional(Text(4_096)),
  timeoutMs: Type.Optional(Ms(LONGEST_MS)),
  ...people,
  ...panel,
};

/** A task as users give it. */
export const TaskSchema = Closed({
  type: TypeName,
  payload: Type.Optional(Type.Unknown()),
  ...optionSchemas,
  approval: Type.Optional(Closed(approvalFields)),
});

/** An approval as the leader gets and stores it. `quorum` is no option: it carries the sender's setting of that name. */
export const ApprovalSchema = Type.Optional(
  Closed({ ...approvalFields, quorum: ProposeSchema.properties.quorum }),
);
export type ApprovalMessage = Static<typeof ApprovalSchema>;

/** A task with its sender's settings filled in. */
export const SentTaskSchema = Closed({ ...TaskSchema.properties, approval: ApprovalSchema });
export type TaskMessage = Static<typeof SentTaskSchema>;

/** See `defaults-marks.ts`. */
export const defaultsMark = Type.Optional(Type.Enum(['applied', 'settings']));

/** A task as the leader gets it, which may name an upload in place of its payload. */
export const SubmittedTaskSchema = Closed({
  ...SentTaskSchema.properties,
  payloadUpload: Type.Optional(UploadId),
  typeMarks,
  defaultsMark,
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
