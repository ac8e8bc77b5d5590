/**
 * The operations that clients can request from the leader, one row each. Subjects, endpoints and the types of requests and replies
 * derive from the row. The leader, the SDK, HTTP, the command and MCP fail to compile until each implements the operation or states
 * why it does not. Admin commands are in `src/wire/admin-commands.ts`.
 */
import { getOrMake } from '../lib/get-or-make.ts';
import { adminCommandNames, type AdminCommandName } from './admin-commands.ts';
import {
  validatorFor,
  replyValidatorFor,
  validatorForEither,
  type MessageValidator,
} from './validation/validator.ts';
import { ExplanationViewSchema } from './views/explanation.ts';
import { FailuresSchema, FailuresViewSchema } from './views/failures.ts';
import { TypesSchema, TypesViewSchema } from './views/task-types.ts';
import { TermViewSchema } from './views/history.ts';
import { AgentsSchema } from './messages/members.ts';
import {
  BulkSchema,
  CancelSchema,
  OneTaskSchema,
  OutcomesSchema,
  RetrySchema,
  TasksSchema,
} from './messages/tasks.ts';
import { ByIdSchema, Count, Id, NothingSchema } from './messages/fields.ts';
import { AdminSchema, LoweredSchema, LowerSchema, StatusSchema } from './messages/admin.ts';
import { MessageDeliverySchema, InstancePollSchema, SnapshotBatchSchema } from './messages/instances.ts';
import { ProposalsSchema, ProposeSchema, VoteSchema, type BallotMessage } from './messages/votes.ts';
import { SubmitManySchema, SubmittedTaskSchema } from './messages/submit.ts';
import { Type, type Static, type TSchema } from './validation/schema.ts';
import {
  AgentsPageSchema,
  AgentViewSchema,
  OutcomeViewSchema,
  ProposalsPageSchema,
  ProposalViewSchema,
  StatusViewSchema,
  TasksPageSchema,
  TaskViewSchema,
  type Shown,
} from './views/views.ts';
import { StatechartsSchema, StatechartsViewSchema } from './views/statecharts.ts';
import { LimitSchema, LimitsViewSchema } from './messages/limits.ts';
import {
  RunScheduleSchema,
  ScheduleAnswerSchema,
  SetScheduleSchema,
  SchedulesPageSchema,
  SchedulesSchema,
} from './messages/schedules.ts';
import {
  ReceiptSchema,
  SendManySchema,
  SendOneSchema,
  WorkflowSchema,
  WorkflowViewSchema,
} from './messages/send.ts';
import { AcceptLossSchema } from './messages/values.ts';
import { InstanceHistoryQuerySchema, InstanceHistorySchema } from './messages/instance-history.ts';
import { StoredOutputPageSchema, StoredOutputQuerySchema } from './messages/output.ts';

export interface OperationSpec {
  readonly asks: TSchema;
  /** The schema of the bulk form of the request, which has no `id`. */
  readonly bulkRequest?: TSchema;
  /** A field that only the bulk form has, if a single request may lack `id` too. */
  readonly bulkField?: string;
  /** Further forms of the request, each by a field that only it has. */
  readonly forms?: Readonly<Record<string, TSchema>>;
  readonly answers: TSchema;
  /** The operation changes nothing. */
  readonly isRead?: true;
  /** The reply can be as large as a NATS message, so clients wait longer before each retry. */
  readonly hasLargeReply?: true;
  /** Release 0.2.0 lacks it, and so do its permission files. */
  readonly isNew?: true;
  /** The handler decodes and validates the request itself. */
  readonly isValidatedByHandler?: true;
}

const IdSchema = Type.Object({ id: Id });

/** `isDone` means that no matching tasks remain. The last answer to a retry counts the matching tasks that were `skipped`, if any. */
const BulkAnswerSchema = Type.Object({
  count: Count,
  before: Count,
  isDone: Type.Boolean(),
  skipped: Type.Optional(Count),
});
export type BulkAnswer = Shown<typeof BulkAnswerSchema>;

const order = { asks: AdminSchema, answers: Type.Object({ id: AdminSchema.properties.id }) };

export const operations = {
  submit: {
    asks: Type.Union([SubmittedTaskSchema, SubmitManySchema]),
    answers: Type.Union([Type.Object({ ids: Type.Array(Id) }), IdSchema]),
    isValidatedByHandler: true,
  },
  task: { asks: OneTaskSchema, answers: TaskViewSchema, isRead: true, hasLargeReply: true },
  tasks: { asks: TasksSchema, answers: TasksPageSchema, isRead: true, hasLargeReply: true },
  failures: {
    asks: FailuresSchema,
    answers: FailuresViewSchema,
    isRead: true,
    hasLargeReply: true,
    isNew: true,
  },
  types: { asks: TypesSchema, answers: TypesViewSchema, isRead: true, isNew: true },
  explain: { asks: ByIdSchema, answers: ExplanationViewSchema, isRead: true },
  cancel: {
    asks: CancelSchema,
    bulkRequest: BulkSchema,
    answers: Type.Union([
      Type.Object({ id: Id, status: Type.Union([Type.Literal('cancelled'), Type.Literal('cancelling')]) }),
      Type.Object({ id: Id, isDeleted: Type.Literal(true) }),
      BulkAnswerSchema,
    ]),
  },
  retry: {
    asks: RetrySchema,
    bulkRequest: BulkSchema,
    answers: Type.Union([
      Type.Object({ id: Id, warnings: Type.Optional(Type.Array(Type.String())) }),
      BulkAnswerSchema,
    ]),
  },
  outcomes: {
    asks: OutcomesSchema,
    answers: Type.Object({
      outcomes: Type.Array(Type.Union([OutcomeViewSchema, Type.Null()])),
      /** Present if any outcome is null: those of the ids whose tasks were dropped. A 0.2.0 leader omits it. */
      dropped: Type.Optional(Type.Array(Type.String())),
    }),
    isRead: true,
    hasLargeReply: true,
  },
  send: {
    asks: SendOneSchema,
    bulkRequest: SendManySchema,
    bulkField: 'messages',
    answers: Type.Union([
      Type.Object({ ...ReceiptSchema.properties, delivery: Type.Optional(MessageDeliverySchema) }),
      Type.Object({ receipts: Type.Array(ReceiptSchema) }),
    ]),
    isNew: true,
  },
  workflow: {
    asks: WorkflowSchema,
    bulkRequest: InstancePollSchema,
    bulkField: 'waitMs',
    forms: { history: InstanceHistoryQuerySchema, outputAfter: StoredOutputQuerySchema },
    answers: Type.Union([
      WorkflowViewSchema,
      SnapshotBatchSchema,
      MessageDeliverySchema,
      InstanceHistorySchema,
      StoredOutputPageSchema,
    ]),
    isRead: true,
    hasLargeReply: true,
    isNew: true,
  },
  propose: { asks: ProposeSchema, answers: IdSchema },
  proposal: { asks: ByIdSchema, answers: ProposalViewSchema, isRead: true, hasLargeReply: true },
  proposals: { asks: ProposalsSchema, answers: ProposalsPageSchema, isRead: true, hasLargeReply: true },
  vote: { asks: VoteSchema, answers: Type.Object({ proposal: Id }) },
  agent: { asks: ByIdSchema, answers: AgentViewSchema, isRead: true },
  agents: { asks: AgentsSchema, answers: AgentsPageSchema, isRead: true },
  status: {
    asks: StatusSchema,
    answers: Type.Object({
      ...StatusViewSchema.properties,
      terms: Type.Optional(Type.Array(TermViewSchema)),
    }),
    isRead: true,
  },
  limit: { asks: LimitSchema, answers: Type.Object({ name: Type.String() }), isNew: true },
  limits: { asks: NothingSchema, answers: LimitsViewSchema, isRead: true, hasLargeReply: true, isNew: true },
  schedule: { asks: SetScheduleSchema, answers: ScheduleAnswerSchema, isNew: true },
  schedules: {
    asks: SchedulesSchema,
    answers: SchedulesPageSchema,
    isRead: true,
    hasLargeReply: true,
    isNew: true,
  },
  runSchedule: { asks: RunScheduleSchema, answers: IdSchema, isNew: true },
  statecharts: {
    asks: StatechartsSchema,
    answers: StatechartsViewSchema,
    isRead: true,
    hasLargeReply: true,
    isNew: true,
  },
  barrier: { asks: NothingSchema, answers: Type.Object({}), isRead: true },
  trigger: { asks: NothingSchema, answers: Type.Object({ term: Count }) },
  ...(Object.fromEntries(adminCommandNames.map((operation) => [operation, order])) as Record<
    AdminCommandName,
    typeof order
  >),
  resume: {
    ...order,
    bulkRequest: LowerSchema,
    bulkField: 'version',
    answers: Type.Union([order.answers, LoweredSchema]),
  },
  remove: {
    ...order,
    bulkRequest: AcceptLossSchema,
    bulkField: 'lostValues',
    answers: Type.Union([order.answers, Type.Object({ lost: Count })]),
  },
} as const satisfies Record<string, OperationSpec>;

export type OperationName = keyof typeof operations;
export const operationNames = Object.keys(operations) as OperationName[];

export function isRead(operation: OperationName): boolean {
  return (operations[operation] as OperationSpec).isRead === true;
}

export function isNew(operation: OperationName): boolean {
  return (operations[operation] as OperationSpec).isNew === true;
}

export function hasLargeReply(operation: OperationName): boolean {
  return (operations[operation] as OperationSpec).hasLargeReply === true;
}

type Rows = typeof operations;
/** A request as the leader's handler receives it. */
export type RequestOf<V extends OperationName> =
  | Static<Rows[V]['asks']>
  | (Rows[V] extends { readonly bulkRequest: infer Many extends TSchema } ? Static<Many> : never)
  | (Rows[V] extends { readonly forms: Record<string, infer Form extends TSchema> }
      ? StaticOfEach<Form>
      : never);
type StaticOfEach<S> = S extends TSchema ? Static<S> : never;

/** A request as a client passes it. A ballot with `person` instead of `voter` is sent on that person's own subject. */
export type RequestBody<V extends OperationName> = V extends 'vote'
  ? Sendable<RequestOf<V> | (BallotMessage & { person: string })>
  : Sendable<RequestOf<V>>;

/** Deeply read-only. Optional fields may be undefined, since encoding drops them. */
export type Sendable<T> = T extends readonly (infer Item)[]
  ? readonly Sendable<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]: Sendable<T[Key]> | (undefined extends T[Key] ? undefined : never) }
    : T;

/** The replies to the other forms of `workflow` are left out: each has one sender, which casts. */
export type AnswerTo<V extends OperationName> = Shown<
  V extends 'workflow' ? typeof WorkflowViewSchema : Rows[V]['answers']
>;

/** The request validator, or null if the handler validates. */
export function requestValidator(operation: OperationName): MessageValidator<unknown> | null {
  const spec: OperationSpec = operations[operation];
  if (spec.isValidatedByHandler === true) return null;
  return Object.entries(spec.forms ?? {}).reduce(
    (others, [field, form]) => validatorForEither(field, validatorFor(form), others),
    mainValidator(spec),
  );
}

function mainValidator({ asks, bulkRequest, bulkField }: OperationSpec): MessageValidator<unknown> {
  if (bulkRequest === undefined) return validatorFor(asks);
  const [single, bulk] = [validatorFor(asks), validatorFor(bulkRequest)];
  return bulkField === undefined
    ? validatorForEither('id', single, bulk)
    : validatorForEither(bulkField, bulk, single);
}

const validators = new Map<OperationName, MessageValidator<unknown>>();

/** The validator for an operation's reply, created on first use. */
export function replyValidator(operation: OperationName): MessageValidator<unknown> {
  return getOrMake(validators, operation, () => replyValidatorFor(open(operations[operation].answers)));
}

/** Relaxes a schema for forward compatibility: allows additional fields, and any string in place of an enum. */
function open<S extends TSchema>(schema: S): S {
  return JSON.parse(JSON.stringify(schema), (name, value: unknown) => opened(name, value)) as S;
}

function opened(name: string, value: unknown): unknown {
  if (name === 'additionalProperties' && value === false) return undefined;
  // A 0.2.0 leader does not count this status.
  if (name === 'required' && Array.isArray(value)) return value.filter((each) => each !== 'suspended');
  const isList = typeof value === 'object' && value !== null && 'enum' in value;
  return isList ? { type: 'string' } : value;
}
