/**
 * The shape of every message that crosses the wire, as JSON Schema (typebox). One definition serves validation,
 * documentation and types; limits that are a fleet's settings are checked where the settings are known.
 */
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
/** Made anew for each call, and kept in its repeats; lives for minutes. */
const key = Type.Optional(
  Type.String({ minLength: 1, maxLength: 255, description: 'for the repeats of one call' }),
);
export const Id = Type.String({ minLength: 1, maxLength: 63 });
const Elapsed = Type.Number({ minimum: 0 });
const Ms = (maximum: number) => Type.Integer({ minimum: 1, maximum });
/** Which attempt of which task. */
const ofAttempt = { id: Id, attempt: Type.Integer({ minimum: 1 }) };
/** A year. */
const LONGEST_MS = 31_536_000_000;

/** Longest note on progress. */
export const NOTE_LENGTH_MAX = 255;
const RunningSchema = Closed({
  ...ofAttempt,
  /** As its handler says; not there: it said nothing, or the beat had no room for it. */
  progress: Type.Optional(
    Closed({
      share: Share,
      note: Type.Optional(Text(NOTE_LENGTH_MAX)),
      /** Since the handler said so. */
      agoMs: Elapsed,
    }),
  ),
});

/** Headers of every answer: the term it was given in, and the ledger's sequence up to which it can be seen. */
export const answerHeaders = { term: 'Conclave-Term', sequence: 'Conclave-Sequence' } as const;
/** Header of a request: `max_payload` of the sender's NATS server, which the answer must not exceed. */
export const MAX_PAYLOAD_HEADER = 'Conclave-Max-Payload';
/** Header of a request: a name that its sender gave it, for logs. */
export const WIRE_REQUEST_ID_HEADER = 'Conclave-Request-Id';

export const ProfileSchema = Closed({
  capabilities: Names,
  priority: Type.Number({ minimum: -1_000_000, maximum: 1_000_000 }),
  slots: Type.Integer({ minimum: 1, maximum: 10_000 }),
  electable: Type.Boolean(),
  labels: Type.Record(Name, Text(255), closed),
  handles: Type.Array(Type.Union([Name, Type.Literal('*')]), { maxItems: 256 }),
  /** How its inbox is written; default `json`. */
  encoding: Type.Optional(Type.Enum([...encodings])),
});

/** What counts for a heartbeat that does not say it. */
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
  /** Rises with every beat of this process: one that is overtaken on its way, or said again, is old. Without it, none is. */
  number: Type.Optional(Count),
  intervalMs: Ms(3_600_000),
  running: Type.Array(RunningSchema, { maxItems: 10_000 }),
  /** Reports that wait for their answer; while there are any, a missing attempt proves nothing. */
  reportsPending: Count,
  health: Type.Optional(Type.Number({ minimum: 0, maximum: 1, default: unsaid.health })),
  load: Type.Optional(Type.Number({ minimum: 0, maximum: 1, default: unsaid.load })),
  /** The load was set by the agent's author; else it is used slots / slots, which the leader knows better. */
  isLoadSet: Type.Optional(Type.Boolean({ default: unsaid.isLoadSet })),
  /** Event-loop lag since the last beat, worst case. */
  lagMs: Type.Optional(Type.Number({ minimum: 0, default: unsaid.lagMs })),
  /** State of the agent's statechart. */
  state: Type.Optional(Type.String({ maxLength: 64, default: unsaid.state })),
  electable: Type.Optional(Type.Boolean({ default: unsaid.electable })),
  priority: Type.Optional(Type.Number({ default: unsaid.priority })),
  /** Follows the ledger and could lead. */
  isStandby: Type.Optional(Type.Boolean({ default: unsaid.isStandby })),
  /** Ledger time as it knows it; null: it has seen no entry arrive. */
  ledgerAt: Type.Optional(Type.Union([Type.Number(), Type.Null()], { default: unsaid.ledgerAt })),
  term: Type.Optional(Type.Integer({ minimum: 0, default: unsaid.term })),
  /** The highest ledger format that the agent reads and agrees to. */
  format: Type.Optional(Type.Integer({ minimum: FORMAT_BASE, default: unsaid.format })),
  /** `max_payload` of its NATS server: nothing larger is sent to it. Default: no lower than the leader's. */
  maxPayload: Type.Optional(Count),
  /** Id of the NATS server that it is connected to, which knows when it is gone. */
  server: Type.Optional(Text(64)),
  /** Why the ledger takes no entry, as this agent found. The leader says it; while nobody leads, the others do. */
  trouble: Type.Optional(Text(512)),
  /** Why this agent could not save the snapshot that is due. */
  snapshotError: Type.Optional(Text(512)),
  /** Why work does not get done. Only the leader says it. */
  problems: Type.Optional(Type.Array(WorkProblemSchema, { maxItems: 16 })),
  /** Members that send heartbeats but do not answer their inbox. Only the leader says it. */
  deaf: Type.Optional(Names),
  /** How long appends took since the term began. Only the leader says it. `buckets`: by the bounds of `append-times.ts`. */
  appends: Type.Optional(
    Type.Object({ buckets: Type.Array(Count, { maxItems: 64 }), sumMs: Elapsed, count: Count }),
  ),
});
export type HeartbeatMessage = Static<typeof HeartbeatSchema>;
/** With what it did not say. */
export type Heartbeat = HeartbeatMessage & Required<Pick<HeartbeatMessage, keyof typeof unsaid>>;

/**
 * What a leader orders of all agents, said again and again while it leads. An electable agent that has joined and is
 * not named follows the ledger no more, unless there is room; it does again when this falls silent.
 */
export const OrdersSchema = Type.Object({
  incarnation: Id,
  term: Count,
  /** How often to beat. */
  heartbeatIntervalMs: Ms(3_600_000),
  /** How often these are said: as often as a leader beats. */
  repeatMs: Ms(HEARTBEAT_MS_MAX),
  /** Who stands by, best first. */
  standbys: Type.Array(Id, { maxItems: 10_000 }),
  /** Fewer than there may be: whoever is electable may follow. */
  hasRoom: Type.Boolean(),
  /** The leader's setting. Following its ledger needs a `max_payload` of twice as much. */
  entryBytesMax: Type.Optional(Count),
  /** What time it is by the ledger, so that whoever leads next knows it. */
  ledgerAt: Type.Number(),
});
export type OrdersMessage = Static<typeof OrdersSchema>;

export const ElectionMessageSchema = Type.Union([
  Type.Object({ kind: Type.Literal('candidacy'), incarnation: Id, term: Count, score: Type.Number() }),
  Type.Object({ kind: Type.Literal('answer'), incarnation: Id, term: Count, score: Type.Number(), to: Id }),
  Type.Object({ kind: Type.Literal('victory'), incarnation: Id, term: Count, sequence: Count }),
]);
export type ElectionMessage = Static<typeof ElectionMessageSchema>;

/** An agent slept, hears of no leader, and looks whether one is needed: weaker ones may sleep on. */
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

/** Limits of one error: how many causes it may name, and how long its stack may be. */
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
  // `agoMs`: how long ago; default 0.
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
/** A ballot of an agent or a person. The subject says whose it is. */
export const BallotSchema = Closed({ proposal: Id, decision: DecisionSchema, reason });
export type BallotMessage = Static<typeof BallotSchema>;

/** What the leader asks of an agent. Sent again until answered; twice is harmless. */
export const InboxSchema = Type.Union([
  Type.Object({ kind: Type.Literal('probe'), term: Count }),
  Type.Object({
    kind: Type.Literal('work'),
    term: Count,
    /** The incarnation that is meant; another one drops the message. */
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
        /** It has a time limit, which begins when the ledger has it that the attempt started: say so at once. */
        isTimed: Type.Optional(Type.Boolean()),
        traceparent: Type.Optional(Type.String()),
      }),
    ),
    /** Handlers to stop: cancelled, timed out, or not this agent's any more. */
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
    /** The incarnation is not a member: join again. */
    isUnknown: Type.Boolean(),
  }),
]);
export type InboxMessage = Static<typeof InboxSchema>;
export type WorkMessage = Extract<InboxMessage, { kind: 'work' }>;
export type Assignment = WorkMessage['assign'][number];
export type VoteRequest = WorkMessage['vote'][number];

/** An agent's answer to a probe or to work. */
export const InboxReplySchema = Type.Object({
  incarnation: Id,
  isLeading: Type.Boolean(),
  term: Count,
  /** Last entry that its replica has applied, or 0. */
  sequence: Count,
});
export type InboxReply = Static<typeof InboxReplySchema>;

/** Who must approve, by name. `src/runtime/leader/deciders.ts` says which of them go together. */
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

/** One task, or a list of them under `tasks`: all or nothing. */
export const SubmitManySchema = Closed({
  tasks: Type.Array(TaskSchema, { minItems: 1 }),
  key,
  idempotencyKey,
});

/** Somebody wants to see the live statecharts of these agents (default: of all) for so long (default 10 s). */
export const WatchSchema = Closed({ agents: Type.Optional(Names), forMs: Type.Optional(Ms(60_000)) });

/** Some events of one kind and one entry, as the leader tells them. */
export const EventMessageSchema = Type.Object({
  /** As the subject says. */
  kind: Text(64),
  sequence: Count,
  term: Count,
  /** Ledger time. */
  at: Type.Number(),
  items: Type.Array(Type.Record(Type.String(), Type.Unknown()), { maxItems: 10_000 }),
});
export type EventMessage = Static<typeof EventMessageSchema>;

/** `terms`: who led when, too. */
export const StatusSchema = Closed({ terms: Type.Optional(Type.Boolean()) });
export const ByIdSchema = Closed({ id: Id });
/** A change of one thing, told from its own repeats by the key. */
export const ChangeSchema = Closed({ id: Id, key });
export type ChangeMessage = Static<typeof ChangeSchema>;
/** An order to the leader about one agent. `reason` stands in the ledger. */
export const OrderSchema = Closed({ id: Text(127), reason, key });
export type OrderMessage = Static<typeof OrderSchema>;
/** Which tasks. */
const taskFilter = {
  type: Type.Optional(Name),
  status: Type.Optional(Type.Enum([...taskStatuses])),
  /** Who has, or had, the latest attempt. */
  agent: Type.Optional(Name),
  /** Required by the task. */
  capability: Type.Optional(Name),
  /** Somewhere in `target`, in capitals or not. */
  text: Type.Optional(Type.String({ minLength: 1, maxLength: 255 })),
};
/** A change of all tasks that fit, in steps: SPEC T28. `src/runtime/reads/selection.ts` says what goes together. */
export const BulkSchema = Closed({
  ids: Type.Optional(Type.Array(Id, { minItems: 1, maxItems: 1_000 })),
  ...taskFilter,
  /** Code of the error with which the task failed. */
  code: Type.Optional(Type.String({ minLength: 1, maxLength: 255 })),
  /** In place of a filter: every task. */
  all: Type.Optional(Type.Literal(true)),
  /** Only counts them. */
  dryRun: Type.Optional(Type.Boolean()),
  /** What an entry after this one changed is left alone. */
  before: Type.Optional(Count),
  key,
});
export type BulkMessage = Static<typeof BulkSchema>;
export const OutcomesSchema = Closed({
  ids: Type.Array(Id, { maxItems: 1_000 }),
  /** Waits until some of them have ended, at most so long; then the answer lists only those that have. */
  waitMs: Type.Optional(Ms(60_000)),
});
/** Which part of a list: `skip` is for its beginning, `cursor` for what follows. */
const page = {
  skip: Type.Optional(Count),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: PAGE_ITEMS_MAX })),
  /** `next` of the page before. */
  cursor: Type.Optional(Text(64)),
};
const order = Type.Optional(Type.Enum(['oldest', 'newest']));
export const TasksSchema = Closed({
  ...taskFilter,
  /** `open`: all that have not ended. */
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
  /** In its id, a capability, or a label as `zone:lon`. */
  text: Type.Optional(Text(255)),
  /** Whether all its slots are in use. */
  full: Type.Optional(Type.Boolean()),
  /** Else by id. `best`: the highest score of those that may lead. */
  first: Type.Optional(Type.Enum(['troubled', 'best'])),
  ...page,
});
export type AgentsQuery = Static<typeof AgentsSchema>;
export const NothingSchema = Closed({});
