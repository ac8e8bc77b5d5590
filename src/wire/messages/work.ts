/** Schemas of the leader's messages to an agent's inbox, and of the agent's reports. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed, TickSchema, type Shown } from '../views/views.ts';
import { Count, Elapsed, Id, ofAttempt, Text, TypeName, Version } from './fields.ts';
import {
  InstanceInputSchema,
  MessageSchema,
  BlameSchema,
  CancellationSchema,
  carriedFields,
  ChangesSchema,
  WorkflowInputSchema,
  Label,
  WakeSchema,
} from './workflows.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import { ChunkReportSchema, ReportedOutputSchema } from './output.ts';
import { typeMarks, UploadId, LargeSchema } from './values.ts';
import { failureClasses } from '../../domain/base/failure-class.ts';
import type { JsonText } from '../../domain/base/stored-value.ts';
import { AssignedSourceSchema } from './source-work.ts';
import { ApprovalSchema } from './submit.ts';
import { DefaultsSchema } from './announced-types.ts';
import { submitter } from './submitter.ts';

/** Limits of one error: the number of causes, and the length of the stack. */
export const CAUSES_MAX = 8;
export const STACK_MAX = 2_048;
export const THROWN_BYTES_MAX = 65_536;
const errorFields = { name: Type.Optional(Text(255)), code: Type.Optional(Text(255)) };
const CauseSchema = Closed({ message: Text(1_024), ...errorFields });
const ErrorSchema = Closed({
  message: Text(8_192),
  ...errorFields,
  causes: Type.Optional(Type.Array(CauseSchema, { maxItems: CAUSES_MAX })),
  stack: Type.Optional(Text(STACK_MAX)),
});

export const SHOWN_PAYLOAD_BYTES_MAX = 262_144;
export const PAUSE_NAME_LENGTH_MAX = 255;
/** Asks for another attempt after this time, without using a retry. */
const RetryLaterSchema = Closed({
  afterMs: Type.Number({ maximum: YEAR_MS }),
  pause: Type.Optional(Text(PAUSE_NAME_LENGTH_MAX)),
  /** The agent holds commits that were refused for lack of capacity. The task waits until it has been asked for them. */
  isHeld: Type.Optional(Type.Boolean()),
  /**
   * With `isHeld`: the value stream has not taken a value of `bytes`, and the agent may hold the attempt's outcome too. `isResult`:
   * that outcome is `completed`. The agent repeats this report while it waits, and forgets all if the answer is `stale`.
   */
  upload: Type.Optional(Closed({ bytes: Count, isResult: Type.Boolean() })),
});

const OperationSchema = Closed({ kind: Type.Optional(Text(64)), name: Label });

const output = Type.Optional(ReportedOutputSchema);

const OneReportSchema = Type.Union([
  // `agoMs` is the time since the attempt started. Default 0.
  Closed({ kind: Type.Literal('started'), ...ofAttempt, agoMs: Type.Optional(Elapsed) }),
  Closed({
    kind: Type.Literal('completed'),
    ...ofAttempt,
    result: Type.Unknown(),
    /** The result is this upload, and `result` is ignored. */
    resultUpload: Type.Optional(UploadId),
    typeMarks,
    /** The leader may refuse the result of a child with the field `resultUpload`, to have it uploaded. */
    mayUpload: Type.Optional(Type.Literal(true)),
    changes: Type.Optional(ChangesSchema),
    output,
  }),
  Closed({
    kind: Type.Literal('failed'),
    ...ofAttempt,
    error: ErrorSchema,
    isFinal: Type.Boolean(),
    retryLater: Type.Optional(RetryLaterSchema),
    blame: Type.Optional(BlameSchema),
    /** Default `other`. Only in ledger format 11 or later. */
    failureClass: Type.Optional(Type.Enum([...failureClasses])),
    /** A child's whole error, which its parent gets as the `result` of the failure. */
    thrown: Type.Optional(Text(THROWN_BYTES_MAX)),
    output,
  }),
  // The handler cannot follow the task's records, so the task is to wait for other code.
  Closed({
    kind: Type.Literal('diverged'),
    ...ofAttempt,
    error: ErrorSchema,
    /** The first record that the replay did not reach. */
    expected: Type.Optional(OperationSchema),
    /** What the handler began in its place. Omitted if it ended or stalled. */
    instead: Type.Optional(OperationSchema),
    /** Lets the task's schedule pass over it. */
    isLenient: Type.Optional(Type.Literal(true)),
    output,
  }),
  // `needsVersion`: the task was not run, and must go to an agent with at least this version.
  // `approval`: the task was not run, because its type requires this vote first.
  // `defaults`: the task was not run, because its type gives it these options. Only for an assignment with `needsDefaults`.
  Closed({
    kind: Type.Literal('returned'),
    ...ofAttempt,
    needsVersion: Type.Optional(Version),
    approval: ApprovalSchema,
    /** With `approval`: JSON of the payload that the handler will get, if that is not the stored one. Only in a fleet that stores types. */
    shownPayload: Type.Optional(Text(SHOWN_PAYLOAD_BYTES_MAX)),
    defaults: Type.Optional(DefaultsSchema),
    output,
  }),
  // A branch reached this step after its attempt had suspended. The task is woken, and its next attempt is told.
  Closed({ kind: Type.Literal('late'), ...ofAttempt, step: Label }),
  ChunkReportSchema,
  // The attempt continues. `commit` grows from 1 within an attempt, so that a repeat is applied once.
  Closed({
    kind: Type.Literal('saved'),
    ...ofAttempt,
    commit: Type.Integer({ minimum: 1 }),
    changes: ChangesSchema,
    output,
  }),
  Closed({
    kind: Type.Literal('suspended'),
    ...ofAttempt,
    changes: Type.Optional(ChangesSchema),
    wake: WakeSchema,
    output,
  }),
]);
export const ReportSchema = Closed({
  incarnation: Id,
  reports: Type.Array(OneReportSchema, { maxItems: 10_000 }),
});
export type ReportMessage = Shown<typeof ReportSchema>;

/** `abandoned`: nothing is to wait for the handler. `unassigned`: the task has another attempt, or none. `other` includes time limits. */
const abortCauses = ['cancelled', 'unassigned', 'abandoned', 'other'] as const;
export type AbortCause = (typeof abortCauses)[number];

/** Why a handler is stopped. An agent decides by `cause`, and passes `reason` on to the handler. */
export interface Abort {
  readonly cause: AbortCause;
  readonly reason: string;
}

export const CANCELLED: Abort = { cause: 'cancelled', reason: 'cancelled' };
export const NOT_ASSIGNED: Abort = { cause: 'unassigned', reason: 'not assigned to this agent any more' };

/** The next attempt of a resident instance: what differs from its previous assignment. See `residents.ts`. */
const ResumptionSchema = Type.Object({
  ...ofAttempt,
  fencingToken: Count,
  attemptToken: Count,
  /** The `attemptToken` of the previous attempt, whose suspension is recorded. */
  previousToken: Count,
  at: Type.Number(),
  shown: Count,
  /** How many of the work message's `messages` are its own. They follow those of the instance before it. */
  messages: Count,
  /** The digests, separated by spaces. */
  charts: Type.String(),
  isStarted: Type.Boolean(),
  open: Type.Optional(Type.Array(Type.String())),
  deliveredUntil: Type.Optional(Type.Number()),
  instance: Type.Optional(InstanceInputSchema),
});
export type Resumption = Static<typeof ResumptionSchema>;

/** The leader's own errors need not keep the limits of a reported one. */
const FailureSchema = Type.Object({
  id: Id,
  type: TypeName,
  error: Type.Object({ message: Type.String() }),
  name: Type.Optional(Type.String()),
  parent: Type.Optional(Id),
  inputMarks: Type.Optional(Type.String()),
  payloadVersion: Type.Optional(Count),
  isPayloadLost: Type.Optional(Type.Boolean()),
});

export const AssignmentSchema = Type.Object({
  ...ofAttempt,
  fencingToken: Count,
  attemptToken: Count,
  /** After a restore: what the agent adds to both tokens for its handler. */
  tokenOffset: Type.Optional(Count),
  type: TypeName,
  payload: Type.Unknown(),
  /** `payload` is null, and the agent takes it from its replica. Only after that incarnation has replied `hasPayloads`. */
  isPayloadOmitted: Type.Optional(Type.Boolean()),
  /** `payload` is null, and the agent reads it in parts. Only to an agent with the feature `largeValues`. */
  largePayload: Type.Optional(LargeSchema),
  target: Type.Union([Type.String(), Type.Null()]),
  priority: Type.Integer(),
  /** The task has a run timeout, which begins when the start is recorded. Report `started` at once. */
  isTimed: Type.Optional(Type.Boolean()),
  /** The attempt need not suspend for a sleep of at most 100 ms that ends in its first second. Only for a workflow. */
  keepsSlotInShortSleeps: Type.Optional(Type.Boolean()),
  /** Once its handler is aborted, report `returned` when that ends, however it does. Only to an agent with the feature `daemons`. */
  isDaemon: Type.Optional(Type.Boolean()),
  /** The leader fails the attempt if heartbeats show no progress for too long, so no heartbeat may omit that. */
  needsProgress: Type.Optional(Type.Boolean()),
  /** The start is in the ledger already, so it need not be reported. Only electable agents get this. */
  isStarted: Type.Optional(Type.Boolean()),
  traceparent: Type.Optional(Type.String()),
  tracestate: Type.Optional(Type.String()),
  ...carriedFields,
  submitter,
  /** Only for a task of a schedule. An agent that does not know the field runs the task as any other. */
  tick: Type.Optional(Type.Object(TickSchema.properties)),
  name: Type.Optional(Type.String()),
  group: Type.Optional(Type.String()),
  /** The task's own tags, so that a replay need not report them again. */
  tags: Type.Optional(Type.Array(Type.String())),
  /** The version of the type that first ran the task. Default 1. */
  startVersion: Type.Optional(Count),
  /** The version that the leader has recorded for this attempt, and so the handler to run. Default 1. */
  version: Type.Optional(Count),
  /** An operator has lowered the task's version, so the agent may continue from what a higher one stored. */
  isLowered: Type.Optional(Type.Boolean()),
  /** After a rollback, the versions that had begun and last run the task, until it does more than wait. */
  beforeRollback: Type.Optional(Type.Object({ start: Count, ran: Count })),
  /** The lower version that ran the previous attempt, if that was lost. */
  lostVersion: Type.Optional(Count),
  /** An earlier attempt has ended without telling how far it got, so the first steps that have no record may have begun. */
  followsLoss: Type.Optional(Type.Boolean()),
  /** The task's option `minVersion`, which tells the version that wrote its payload. */
  payloadVersion: Type.Optional(Count),
  /** The task has the approval that its type requires, or continues another task. A submitter's own approval does not count. */
  isApproved: Type.Optional(Type.Boolean()),
  /** The type's defaults are yet to be applied to the task. These are the options that its submitter gave, which win over them. */
  needsDefaults: Type.Optional(Type.Array(Type.String())),
  /** The task was submitted with `values: 'exact'`. */
  isExact: Type.Optional(Type.Boolean()),
  typeMarks,
  /** Ledger time at which the task began, or was last retried with `fresh`. Default: the time in its id. */
  startAt: Type.Optional(Type.Number()),
  /** The `generation` that its latest retry with `fresh` began. Default 0. */
  freshGeneration: Type.Optional(Count),
  /** What the task's step keys derive from in place of its id. Only to an agent with the feature `causalKeys`. */
  keySeed: Type.Optional(Type.String()),
  /** The task's option of that name. */
  keepOutput: Type.Optional(Type.Boolean()),
  /** Id of the task that submitted this one as its child. */
  parent: Type.Optional(Id),
  /** Only for a failure hook: the task that has failed, whose payload this one has. */
  failure: Type.Optional(FailureSchema),
  /** Only for the task of a source, which uses no slot, or of a message that it has refused. */
  source: Type.Optional(AssignedSourceSchema),
  /** Only if the task has sources: the ledger time up to which the assignment has their messages. A later timer that races a message must wait. */
  deliveredUntil: Type.Optional(Type.Number()),
  /** It runs such an actor of a statechart, and may use no slot. */
  actor: Type.Optional(Type.Enum(['promise', 'listener'])),
  /** Only for a task that has saved, suspended or been sent a message, and only to an agent with the feature `durable`. */
  durable: Type.Optional(WorkflowInputSchema),
  instance: Type.Optional(InstanceInputSchema),
  /** Digests of the stored statecharts of this type, if it has any. */
  charts: Type.Optional(Type.Array(Type.String())),
});

/** The leader's messages to an agent. Work is resent until acknowledged, and duplicates are harmless. */
export const InboxSchema = Type.Union([
  Type.Object({ kind: Type.Literal('probe'), term: Count }),
  Type.Object({
    kind: Type.Literal('work'),
    term: Count,
    /** The target incarnation. Any other drops the message. */
    to: Id,
    /** The leader's ledger time. Only with assignments. */
    at: Type.Optional(Type.Number()),
    /** The fleet's ledger format. Only with assignments. */
    format: Type.Optional(Count),
    /** The format to which the leader would raise the fleet now, if a report needed it. Default: `format`. */
    reachableFormat: Type.Optional(Count),
    assign: Type.Array(AssignmentSchema),
    /** Further assignments, and their unread messages. Only to an agent with the feature `residents`. */
    resume: Type.Optional(Type.Array(ResumptionSchema)),
    messages: Type.Optional(Type.Array(MessageSchema)),
    /** Handlers to stop: cancelled, timed out, or no longer assigned to this agent. One that runs may go on for `graceMs`. */
    abort: Type.Array(
      Type.Object({
        ...ofAttempt,
        cause: Type.Optional(Type.Enum([...abortCauses])),
        reason: Text(255),
        graceMs: Type.Optional(Count),
      }),
    ),
    /** Attempts whose task has begun to clean up. Their handlers go on. Only for tasks that have stored `cleanupMs`, or whose type announces it. */
    cleanup: Type.Optional(Type.Array(Type.Object({ ...ofAttempt, ...CancellationSchema.properties }))),
    /** Running attempts that have new messages to fetch. */
    mail: Type.Optional(Type.Array(Type.Object(ofAttempt))),
    /** Ended attempts whose held commits the leader has capacity for. Report them as `saved`, and then the held outcome or `returned`. */
    offer: Type.Optional(Type.Array(Type.Object(ofAttempt))),
    vote: Type.Array(
      Type.Object({
        id: Id,
        type: TypeName,
        description: Type.String(),
        data: Type.Unknown(),
        proposer: Type.String(),
        submitter,
        deadlineMs: Type.Number(),
        /** Outside panels: the leader takes `isError`, and then asks again. */
        asksAgain: Type.Optional(Type.Literal(true)),
        /** In a panel, the capability for which the agent is asked. Only to an agent with the feature `panels`. */
        seat: Type.Optional(TypeName),
        /** If present, the voter approves by returning one of them as `{ choice }`. */
        choices: Type.Optional(Type.Array(Type.String())),
        /** `data.payload` is null, and the agent reads that of this task in parts. Only to an agent with the feature `largeValues`. */
        largePayload: Type.Optional(Type.Object({ task: Id, ...LargeSchema.properties })),
      }),
    ),
    /** Proposals whose ballots are no longer needed. Only to an agent with the feature `panels`. */
    closedVotes: Type.Optional(Type.Array(Id)),
    /** The incarnation is not a member and must rejoin. */
    isUnknown: Type.Boolean(),
  }),
]);
export type InboxMessage = Static<typeof InboxSchema>;
export type WorkMessage = Extract<InboxMessage, { kind: 'work' }>;
export type Assignment = WorkMessage['assign'][number];
export type VoteRequest = WorkMessage['vote'][number];

/** An agent's reply to a probe or to work. */
export const InboxReplySchema = Type.Object({
  incarnation: Id,
  isLeading: Type.Boolean(),
  term: Count,
  /** Last entry that its replica has applied, or 0. */
  sequence: Count,
  /** Whether its replica had the long payloads of this work. If not, and one was omitted, it has taken none of the work. */
  hasPayloads: Type.Optional(Type.Boolean()),
  /** The instances in `resume` that are not resident here. The leader sends their assignments again, whole. */
  evicted: Type.Optional(Type.Array(Id)),
});
export type InboxReply = Static<typeof InboxReplySchema>;

/** Omitting a shorter payload saves less than the resend that it may cause. */
const LONG_PAYLOAD_LENGTH_MIN = 2_048;

/** Whether the leader may omit the payload with this JSON text from an assignment. */
export function isLongPayload(text: JsonText | undefined): boolean {
  return text !== undefined && text.length >= LONG_PAYLOAD_LENGTH_MIN;
}
