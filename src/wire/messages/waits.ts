/**
 * Schemas of a wait session, in which a client registers what it waits for and the leader sends each result as soon as it is
 * committed. `src/runtime/leader/waits/sessions.ts` explains the protocol.
 */
import { STATES_MAX } from '../../domain/base/workflow-bounds.ts';
import { Type, type Static, type TSchema } from '../validation/schema.ts';
import { Closed, OutcomeViewSchema, type Shown } from '../views/views.ts';
import { ProblemSchema } from './answers.ts';
import { Count, Id, key, Text, TypeName, Ticket } from './fields.ts';
import { EventBatchSchema, MessageDeliverySchema, SnapshotBatchSchema } from './instances.ts';
import { Label } from './workflows.ts';
import { typeMarks, LargeSchema } from './values.ts';
import { answerStatuses } from '../../domain/answers/answers-model.ts';

/** The most waits that one request adds or removes, and that one reply ends. */
export const WAITS_PER_MESSAGE_MAX = 1_000;
/** The most requests of one session that may be unanswered. */
export const UNANSWERED_MAX = 16;
/** The most requests of one session that the leader holds. A further one makes it answer the oldest. */
export const HELD_MAX = 4;

const WaitNumbers = Type.Array(Count, { maxItems: WAITS_PER_MESSAGE_MAX });

const SessionFieldsSchema = Closed({
  /** A random name that the client has chosen. */
  session: Type.String({ minLength: 8, maxLength: 64 }),
  /** Grows with each request of the session. A retry repeats it. */
  request: Count,
  /** The earlier requests whose replies the client still expects. It has the replies to all others. */
  unanswered: Type.Optional(Type.Array(Count, { maxItems: UNANSWERED_MAX })),
  /** The `epoch` of the latest reply. */
  epoch: Type.Optional(Text(64)),
  /** The client's number for each of `waits`. */
  numbers: Type.Optional(WaitNumbers),
  /** The numbers of waits that the client has given up. */
  remove: Type.Optional(WaitNumbers),
  /** The client waits for nothing more, and will not use the session again. */
  isLast: Type.Optional(Type.Literal(true)),
});
export type SessionRequest<Wait> = Static<typeof SessionFieldsSchema> & { readonly waits?: readonly Wait[] };

const ReplyFieldsSchema = Closed({
  /** Changes when the leader has lost the waits of the session. The client then adds all of them again. */
  epoch: Type.String(),
  /** The number of the wait that each of `results` ends. */
  numbers: Type.Array(Count),
  /** The waits that end with an error. */
  refusals: Type.Optional(Type.Array(Type.Object({ number: Count, ...ProblemSchema.properties }))),
});
export type SessionReply<Result> = Shown<typeof ReplyFieldsSchema> & { readonly results: readonly Result[] };

function sessionOf<Wait extends TSchema, Result extends TSchema>(wait: Wait, result: Result) {
  const waits = Type.Optional(Type.Array(wait, { maxItems: WAITS_PER_MESSAGE_MAX }));
  return {
    asks: Closed({ ...SessionFieldsSchema.properties, waits }),
    answers: Closed({ ...ReplyFieldsSchema.properties, results: Type.Array(result) }),
  };
}

export const outcomeSession = sessionOf(
  Closed({ id: Id }),
  Closed({ ...OutcomeViewSchema.properties, typeMarks }),
);

/** Without `states`, the fields are those of a long poll for snapshots, and so is the result. */
const InstanceWaitSchema = Closed({
  id: Type.Optional(Id),
  type: Type.Optional(TypeName),
  name: Type.Optional(Label),
  after: Type.Optional(Text(64)),
  message: Type.Optional(Type.Integer({ minimum: 1 })),
  sent: key,
  events: Type.Optional(Type.Literal(true)),
  /** With `sent`: the position of the message in that request. Default 0. */
  index: Type.Optional(Count),
  /** With `id`: waits for a save in which all these states are active, and which includes `message`. */
  states: Type.Optional(Type.Array(Label, { maxItems: STATES_MAX })),
  /** With `states`: recent saves from this ledger sequence on count too. */
  since: Type.Optional(Count),
});
export type InstanceWait = Static<typeof InstanceWaitSchema>;

/** False if the task has ended first, or is not kept. */
const StateResultSchema = Closed({ isReached: Type.Boolean() });
export type StateResult = Shown<typeof StateResultSchema>;

export const instanceSession = sessionOf(
  InstanceWaitSchema,
  Type.Union([MessageDeliverySchema, StateResultSchema, SnapshotBatchSchema, EventBatchSchema]),
);

const AnswerWaitSchema = Closed({
  ticket: Ticket,
  /** The caller has no receipt yet, so an unknown ticket may be that of a request which is still on its way. */
  isEarly: Type.Optional(Type.Literal(true)),
});
export type AnswerWait = Static<typeof AnswerWaitSchema>;

export const AnswerViewSchema = Closed({
  /** The task that had the request last. */
  id: Id,
  status: Type.Enum([...answerStatuses]),
  /** The reply or the stored error, encoded like a payload. Null for any other status, and beside `large`. */
  value: Type.Unknown(),
  typeMarks,
  large: Type.Optional(LargeSchema),
});
export type AnswerView = Shown<typeof AnswerViewSchema>;

export const answerSession = sessionOf(AnswerWaitSchema, AnswerViewSchema);
