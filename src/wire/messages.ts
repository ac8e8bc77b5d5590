/**
 * The schemas (typebox) of messages on the wire. One definition serves validation, documentation and types. Limits that depend on
 * a fleet's settings are checked where the settings are known.
 */
import { FILTER_TEXT_MAX, mapTaskFilters } from '../domain/tasks/filters.ts';
import { Type, type Static } from './schema.ts';
import { encodings, type Profile } from '../domain/model/events.ts';
import { FORMAT_BASE } from '../domain/formats/format-numbers.ts';
import { NAME_PATTERN } from '../domain/model/ids.ts';
import { HEARTBEAT_MS_MAX } from '../domain/members/pace.ts';
import { memberStates, proposalStatuses, taskStatuses } from '../domain/model/statuses.ts';
import { PROBLEM_TEXT_MAX } from '../domain/health/work-problems.ts';
import { Closed, closed, PAGE_ITEMS_MAX, type Shown } from './views.ts';

/** W3C Trace Context: version, trace, parent and flags. */
const TRACEPARENT_PATTERN = '^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$';
const traceparentForm = new RegExp(TRACEPARENT_PATTERN);

export function isTraceparent(text: string): boolean {
  return traceparentForm.test(text);
}

const Name = Type.String({ pattern: NAME_PATTERN, description: '1–63 of A-Z a-z 0-9 _ -' });
const Names = Type.Array(Name, { maxItems: 256 });
const Share = Type.Number({ minimum: 0, maximum: 1 });
export const Count = Type.Integer({ minimum: 0 });
const Text = (maxLength: number) => Type.String({ maxLength });
const idempotencyKey = Type.Optional(
  Type.String({
    minLength: 1,
    maxLength: 255,
    description:
      'the same key again, while its work is open or within its window (1 h) after that, is answered like the first time',
  }),
);
/** Generated for each call and reused in its retries. The leader remembers it for minutes. */
const key = Type.Optional(
  Type.String({ minLength: 1, maxLength: 255, description: 'for the repeats of one call' }),
);
const FilterText = Type.String({ minLength: 1, maxLength: FILTER_TEXT_MAX });
export const Id = Type.String({ minLength: 1, maxLength: 63 });
const Elapsed = Type.Number({ minimum: 0 });
const Ms = (maximum: number) => Type.Integer({ minimum: 1, maximum });
/** Identifies one attempt of one task. */
const ofAttempt = { id: Id, attempt: Type.Integer({ minimum: 1 }) };
/** A year. */
const LONGEST_MS = 31_536_000_000;

/** Maximum length of a progress note. */
export const NOTE_LENGTH_MAX = 255;
const RunningSchema = Closed({
  ...ofAttempt,
  /** Absent if the handler reported none, or it did not fit into the heartbeat. */
  progress: Type.Optional(
    Closed({
      share: Share,
      note: Type.Optional(Text(NOTE_LENGTH_MAX)),
      /** Time since the handler reported it. */
      agoMs: Elapsed,
    }),
  ),
});

/** Headers of every reply: its term, and the ledger sequence at which its content is visible. */
export const answerHeaders = { term: 'Conclave-Term', sequence: 'Conclave-Sequence' } as const;
/** Request header: the `max_payload` of the sender's NATS server, which the reply must not exceed. */
export const MAX_PAYLOAD_HEADER = 'Conclave-Max-Payload';
/** Request header: an id chosen by the sender, for logs. */
export const WIRE_REQUEST_ID_HEADER = 'Conclave-Request-Id';

export const ProfileSchema = Closed({
  capabilities: Names,
  priority: Type.Number({ minimum: -1_000_000, maximum: 1_000_000 }),
  slots: Type.Integer({ minimum: 1, maximum: 10_000 }),
  electable: Type.Boolean(),
  labels: Type.Record(Name, Text(255), closed),
  handles: Type.Array(Type.Union([Name, Type.Literal('*')]), { maxItems: 256 }),
  /** Encoding of the messages sent to its inbox. Default `json`. */
  encoding: Type.Optional(Type.Enum([...encodings])),
});

/** Defaults for the optional fields of a heartbeat. */
export const unsaid = {
  health: 1,
  load: 0,
  isLoadSet: false,
  lagMs: 0,
  state: 'online',
  electable: false,
  priority: 0,
  isStandby: false,
  ledgerAt: null,
  term: 0,
  format: FORMAT_BASE,
} as const;
const WorkProblemSchema = Type.Object({
  cause: Text(64),
  subject: Text(PROBLEM_TEXT_MAX),
  count: Count,
  text: Text(PROBLEM_TEXT_MAX),
  remedy: Text(PROBLEM_TEXT_MAX),
});
export const HeartbeatSchema = Type.Object({
  incarnation: Id,
  /** Increases with each heartbeat of this process, so reordered and duplicate ones are ignored. If absent, none is ignored. */
  number: Type.Optional(Count),
  intervalMs: Ms(3_600_000),
  running: Type.Array(RunningSchema, { maxItems: 10_000 }),
  /** Unanswered reports. While there are any, an attempt missing from `running` is not considered lost. */
  reportsPending: Count,
  health: Type.Optional(Type.Number({ minimum: 0, maximum: 1, default: unsaid.health })),
  load: Type.Optional(Type.Number({ minimum: 0, maximum: 1, default: unsaid.load })),
  /** The application set the load. Otherwise it is used slots / slots, which the leader knows more accurately. */
  isLoadSet: Type.Optional(Type.Boolean({ default: unsaid.isLoadSet })),
  /** Event-loop lag at the last scheduled heartbeat. */
  lagMs: Type.Optional(Type.Number({ minimum: 0, default: unsaid.lagMs })),
  /** State of the agent's statechart. */
  state: Type.Optional(Type.String({ maxLength: 64, default: unsaid.state })),
  electable: Type.Optional(Type.Boolean({ default: unsaid.electable })),
  priority: Type.Optional(Type.Number({ default: unsaid.priority })),
  /** Follows the ledger and could lead. */
  isStandby: Type.Optional(Type.Boolean({ default: unsaid.isStandby })),
  /** The agent's estimate of ledger time, or null if it has only its wall clock. */
  ledgerAt: Type.Optional(Type.Union([Type.Number(), Type.Null()], { default: unsaid.ledgerAt })),
  term: Type.Optional(Type.Integer({ minimum: 0, default: unsaid.term })),
  /** The highest ledger format that the agent can read and allows. */
  format: Type.Optional(Type.Integer({ minimum: FORMAT_BASE, default: unsaid.format })),
  /** `max_payload` of its NATS server: nothing larger is sent to it. Default: no lower than the leader's. */
  maxPayload: Type.Optional(Count),
  /** Id of the NATS server that it is connected to, which can be asked whether the agent is still there. */
  server: Type.Optional(Text(64)),
  /** Why the ledger accepts no entries. Sent by the leader, or by the standbys while there is none. */
  trouble: Type.Optional(Text(512)),
  /** Why this agent could not save the snapshot that is due. */
  snapshotError: Type.Optional(Text(512)),
  /** Why work is not completing. Leader only. */
  problems: Type.Optional(Type.Array(WorkProblemSchema, { maxItems: 16 })),
  /** Members that send heartbeats but do not answer on their inbox. Leader only. */
  deaf: Type.Optional(Names),
  /** Append latency since the term began, with the `buckets` of `append-times.ts`. Leader only. */
  appends: Type.Optional(
    Type.Object({ buckets: Type.Array(Count, { maxItems: 64 }), sumMs: Elapsed, count: Count }),
  ),
});
export type HeartbeatMessage = Static<typeof HeartbeatSchema>;
/** A heartbeat with its defaults filled in. */
export type Heartbeat = HeartbeatMessage & Required<Pick<HeartbeatMessage, keyof typeof unsaid>>;

/**
 * Leader orders, broadcast periodically to all agents. An electable member that is not in `standbys` stops following the ledger
 * unless `hasRoom` is set, and resumes when the orders stop.
 */
export const OrdersSchema = Type.Object({
  incarnation: Id,
  term: Count,
  /** The heartbeat interval that agents must use. */
  heartbeatIntervalMs: Ms(3_600_000),
  /** The interval between orders, which is the leader's own heartbeat interval. */
  repeatMs: Ms(HEARTBEAT_MS_MAX),
  /** The standbys, best first. */
  standbys: Type.Array(Id, { maxItems: 10_000 }),
  /** There are free standby places, so any electable agent may follow the ledger. */
  hasRoom: Type.Boolean(),
  /** The leader's setting. Following its ledger needs a `max_payload` of twice this size. */
  entryBytesMax: Type.Optional(Count),
  /** Current ledger time, so that the next leader knows it. */
  ledgerAt: Type.Number(),
});
export type OrdersMessage = Static<typeof OrdersSchema>;

export const ElectionMessageSchema = Type.Union([
  Type.Object({ kind: Type.Literal('candidacy'), incarnation: Id, term: Count, score: Type.Number() }),
  Type.Object({ kind: Type.Literal('answer'), incarnation: Id, term: Count, score: Type.Number(), to: Id }),
  Type.Object({ kind: Type.Literal('victory'), incarnation: Id, term: Count, sequence: Count }),
]);
export type ElectionMessage = Static<typeof ElectionMessageSchema>;

/** A sleeping agent has woken because it hears no leader. Lower-ranked agents may stay asleep. */
export const AwakeSchema = Type.Object({ incarnation: Id, score: Type.Number() });
export type AwakeMessage = Static<typeof AwakeSchema>;

export const JoinSchema = Type.Union([
  Closed({ kind: Type.Literal('join'), incarnation: Id, profile: ProfileSchema }),
  Closed({ kind: Type.Literal('drain'), incarnation: Id }),
  Closed({ kind: Type.Literal('leave'), incarnation: Id }),
]);
export type JoinMessage =
  | { readonly kind: 'join'; readonly incarnation: string; readonly profile: Profile }
  | { readonly kind: 'drain' | 'leave'; readonly incarnation: string };

/** Limits of one error: the number of causes, and the length of the stack. */
export const CAUSES_MAX = 8;
export const STACK_MAX = 2_048;
const said = { name: Type.Optional(Text(255)), code: Type.Optional(Text(255)) };
const CauseSchema = Closed({ message: Text(1_024), ...said });
const ErrorSchema = Closed({
  message: Text(8_192),
  ...said,
  causes: Type.Optional(Type.Array(CauseSchema, { maxItems: CAUSES_MAX })),
  stack: Type.Optional(Text(STACK_MAX)),
});

const OneReportSchema = Type.Union([
  // `agoMs` is the time since the attempt started. Default 0.
  Closed({ kind: Type.Literal('started'), ...ofAttempt, agoMs: Type.Optional(Elapsed) }),
  Closed({ kind: Type.Literal('completed'), ...ofAttempt, result: Type.Unknown() }),
  Closed({ kind: Type.Literal('failed'), ...ofAttempt, error: ErrorSchema, isFinal: Type.Boolean() }),
  Closed({ kind: Type.Literal('returned'), ...ofAttempt }),
]);
export const ReportSchema = Closed({
  incarnation: Id,
  reports: Type.Array(OneReportSchema, { maxItems: 10_000 }),
});
export type ReportMessage = Shown<typeof ReportSchema>;

const reason = Type.Optional(Text(1_024));
const DecisionSchema = Type.Union([Type.Literal('approve'), Type.Literal('reject'), Type.Literal('abstain')]);
/** A ballot of an agent or a person. The subject identifies the voter. */
export const BallotSchema = Closed({ proposal: Id, decision: DecisionSchema, reason });
export type BallotMessage = Static<typeof BallotSchema>;

/** The leader's messages to an agent. Work is resent until acknowledged, and duplicates are harmless. */
export const InboxSchema = Type.Union([
  Type.Object({ kind: Type.Literal('probe'), term: Count }),
  Type.Object({
    kind: Type.Literal('work'),
    term: Count,
    /** The target incarnation. Any other drops the message. */
    to: Id,
    assign: Type.Array(
      Type.Object({
        ...ofAttempt,
        fencingToken: Count,
        /** A 0.2.0 leader omits it: use `fencingToken` then. */
        attemptToken: Type.Optional(Count),
        type: Name,
        payload: Type.Unknown(),
        target: Type.Union([Type.String(), Type.Null()]),
        priority: Type.Integer(),
        /** The task has a run timeout, which begins when the start is recorded. Report `started` at once. */
        isTimed: Type.Optional(Type.Boolean()),
        traceparent: Type.Optional(Type.String()),
      }),
    ),
    /** Handlers to stop: cancelled, timed out, or no longer assigned to this agent. */
    abort: Type.Array(Type.Object({ ...ofAttempt, reason: Text(255) })),
    vote: Type.Array(
      Type.Object({
        id: Id,
        type: Name,
        description: Type.String(),
        data: Type.Unknown(),
        proposer: Type.String(),
        deadlineMs: Type.Number(),
      }),
    ),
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
});
export type InboxReply = Static<typeof InboxReplySchema>;

/** Named approvers. `src/runtime/leader/deciders.ts` checks the combination of these fields. */
const people = {
  people: Type.Optional(Type.Array(Name, { minItems: 1, maxItems: 256, uniqueItems: true })),
  approvals: Type.Optional(Type.Integer({ minimum: 1 })),
  agents: Type.Optional(Type.Boolean()),
};

export const ProposeSchema = Closed({
  type: Name,
  description: Type.Optional(Text(4_096)),
  data: Type.Optional(Type.Unknown()),
  proposer: Type.Optional(Name),
  quorum: Type.Optional(Type.Number({ exclusiveMinimum: 0, maximum: 1 })),
  timeoutMs: Type.Optional(Ms(LONGEST_MS)),
  weighting: Type.Optional(
    Type.Union([Type.Literal('equal'), Type.Literal('health'), Type.Literal('priority')]),
  ),
  voters: Type.Optional(Names),
  ...people,
  key,
  idempotencyKey,
});
export type ProposeMessage = Static<typeof ProposeSchema>;

export const TaskSchema = Closed({
  type: Name,
  payload: Type.Optional(Type.Unknown()),
  priority: Type.Optional(Type.Integer({ minimum: 1, maximum: 10 })),
  requiredCapabilities: Type.Optional(Names),
  target: Type.Optional(Text(1_024)),
  maxRetries: Type.Optional(Type.Integer({ minimum: 0, maximum: 1_000 })),
  runTimeoutMs: Type.Optional(Ms(LONGEST_MS)),
  delayMs: Type.Optional(Ms(LONGEST_MS)),
  idempotencyKey,
  traceparent: Type.Optional(
    Type.String({
      pattern: TRACEPARENT_PATTERN,
      description: 'the trace that it belongs to, as W3C Trace Context writes it',
    }),
  ),
  approval: Type.Optional(
    Closed({
      type: Type.Optional(Name),
      description: Type.Optional(Text(4_096)),
      quorum: Type.Optional(Type.Number({ exclusiveMinimum: 0, maximum: 1 })),
      timeoutMs: Type.Optional(Ms(LONGEST_MS)),
      voters: Type.Optional(Type.Array(Name, { maxItems: 256, deprecated: true })),
      ...people,
    }),
  ),
});
export type TaskMessage = Static<typeof TaskSchema>;

/** A list of tasks, accepted all or none. */
export const SubmitManySchema = Closed({
  tasks: Type.Array(TaskSchema, { minItems: 1 }),
  key,
  idempotencyKey,
});

/** Requests live statechart snapshots from `agents` (default: all) for `forMs` (default: 10 s). */
export const WatchSchema = Closed({ agents: Type.Optional(Names), forMs: Type.Optional(Ms(60_000)) });

/** A batch of published events of one kind from one entry. */
export const EventMessageSchema = Type.Object({
  /** The same as in the subject. */
  kind: Text(64),
  sequence: Count,
  term: Count,
  /** Ledger time. */
  at: Type.Number(),
  items: Type.Array(Type.Record(Type.String(), Type.Unknown()), { maxItems: 10_000 }),
});
export type EventMessage = Static<typeof EventMessageSchema>;

/** `terms` adds the history of leaders. */
export const StatusSchema = Closed({ terms: Type.Optional(Type.Boolean()) });
export const ByIdSchema = Closed({ id: Id });
/** A change to one item. `key` identifies retries. */
export const ChangeSchema = Closed({ id: Id, key });
export type ChangeMessage = Static<typeof ChangeSchema>;
/** An admin command for an agent or a pause. `reason` is recorded in the ledger. */
export const OrderSchema = Closed({ id: Text(127), reason, key });
export type OrderMessage = Static<typeof OrderSchema>;
/** Fields that select tasks. */
const taskFilter = {
  ...mapTaskFilters(({ value }) => Type.Optional(value === 'name' ? Name : FilterText)),
  status: Type.Optional(Type.Enum([...taskStatuses])),
};
/** A change to all matching tasks, applied in batches. `src/runtime/reads/selection.ts` checks the combination of fields. */
export const BulkSchema = Closed({
  ids: Type.Optional(Type.Array(Id, { minItems: 1, maxItems: 1_000 })),
  ...taskFilter,
  /** Code of the error with which the task failed. */
  code: Type.Optional(Type.String({ minLength: 1, maxLength: 255 })),
  /** Selects every task, instead of a filter. */
  all: Type.Optional(Type.Literal(true)),
  /** Counts the matching tasks without changing them. */
  dryRun: Type.Optional(Type.Boolean()),
  /** Tasks changed after this ledger sequence are skipped. */
  before: Type.Optional(Count),
  key,
});
export type BulkMessage = Static<typeof BulkSchema>;
export const OutcomesSchema = Closed({
  ids: Type.Array(Id, { maxItems: 1_000 }),
  /** Waits up to this long for one of the tasks to end. The reply then lists only those that have ended. */
  waitMs: Type.Optional(Ms(60_000)),
});
/** Pagination: `skip` is for the first page, `cursor` for later ones. */
const page = {
  skip: Type.Optional(Count),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: PAGE_ITEMS_MAX })),
  /** `next` from the previous page. */
  cursor: Type.Optional(Text(64)),
};
const order = Type.Optional(Type.Enum(['oldest', 'newest']));
export const TasksSchema = Closed({
  ...taskFilter,
  /** `open` matches every task that has not ended. */
  status: Type.Optional(Type.Enum([...taskStatuses, 'open'])),
  order,
  ...page,
});
export type TasksQuery = Static<typeof TasksSchema>;
export const ProposalsSchema = Closed({
  status: Type.Optional(Type.Enum([...proposalStatuses])),
  order,
  ...page,
});
export type ProposalsQuery = Static<typeof ProposalsSchema>;
export const VoteSchema = Closed({ proposal: Id, voter: Name, decision: DecisionSchema, reason });
export const AgentsSchema = Closed({
  state: Type.Optional(Type.Enum([...memberStates])),
  capability: Type.Optional(Name),
  /** A substring of its id, a capability, or a label written as `zone:lon`. */
  text: Type.Optional(Text(255)),
  /** Whether all its slots are in use. */
  full: Type.Optional(Type.Boolean()),
  /** Sort order; by id if absent. `best` puts the electable agents with the highest scores first. */
  first: Type.Optional(Type.Enum(['troubled', 'best'])),
  ...page,
});
export type AgentsQuery = Static<typeof AgentsSchema>;
export const NothingSchema = Closed({});
