/**
 * Schemas (typebox) of a fleet's public views, shared by NATS, HTTP and the command. Times are ledger time in milliseconds since
 * 1970, unless their name says otherwise.
 */
import { Type, type Static, type TInteger, type TProperties, type TSchema } from './schema.ts';
import { durabilityWords, fsyncPolicies, fsyncSources } from '../domain/health/durability.ts';
import {
  decisions,
  memberStates,
  proposalStatuses,
  taskStatuses,
  weightings,
} from '../domain/model/statuses.ts';

/** The deeply read-only type of a schema. */
export type Shown<S extends TSchema> = Frozen<Static<S>>;
type Frozen<T> = T extends readonly (infer Item)[]
  ? readonly Frozen<Item>[]
  : T extends object
    ? { readonly [Key in keyof T]: Frozen<T[Key]> }
    : T;

/** Default page size. */
export const PAGE_ITEMS = 50;
export const PAGE_ITEMS_MAX = 500;

export const closed = { additionalProperties: false };
export const described = (description: string) => ({ description });
/** An object schema that allows no additional fields. */
export const Closed = <Fields extends TProperties>(fields: Fields) => Type.Object(fields, closed);
/** The same, with a description. */
export const Described = <Fields extends TProperties>(description: string, fields: Fields) =>
  Type.Object(fields, { ...closed, description });
export const Flag = (description: string) => Type.Boolean({ description });
export const Count = (description: string) => Type.Integer({ minimum: 0, description });
export const Text = (description: string) => Type.String({ description });
export const Texts = (description: string) => Type.Array(Type.String(), { description });
export const Time = (description: string) => Type.Number({ description });
export const Nullable = <T extends TSchema>(schema: T, description: string) =>
  Type.Union([schema, Type.Null()], { description });
export const words = <const T extends string[]>(values: readonly [...T], description: string) =>
  Type.Enum([...values], { description });
const Counts = (description: string) =>
  Type.Record(Type.String(), Type.Integer({ minimum: 0 }), { description });

const suspicions = ['beats', 'inbox'] as const;
export type Suspicion = (typeof suspicions)[number];
export const healthWords = ['healthy', 'degraded', 'unhealthy'] as const;

function CountsOf<const T extends string>(names: readonly T[], description: string) {
  const counts = Object.fromEntries(names.map((name) => [name, Count(name.replace('_', ' '))]));
  return Described(description, counts as Record<T, TInteger>);
}

/** The ledger position that a reply reflects. */
export const AsOfSchema = Described('how recent the answer is', {
  sequence: Count('sequence of the last ledger entry that the answer takes into account'),
  term: Count('term of that entry'),
});
export type AsOf = Shown<typeof AsOfSchema>;

const causeFields = {
  message: Text('what went wrong'),
  name: Type.Optional(Text('of its class, as TypeError')),
  code: Type.Optional(Text("the handler's own code for it")),
};
const ErrorViewSchema = Closed({
  ...causeFields,
  causes: Type.Optional(Type.Array(Closed(causeFields), described('what led to it, the nearest first'))),
  stack: Type.Optional(Text('where it was thrown, a line for each place, the innermost first')),
});

const outcomeFields = {
  id: Text('id of the task; ids sort by time of submission'),
  status: words(taskStatuses, 'where it stands in its life'),
  result: Type.Optional(Type.Unknown({ description: "the handler's result; only of a completed task" })),
  error: Type.Optional(ErrorViewSchema),
  agent: Nullable(Text('an agent'), 'who has its latest attempt; null: nobody yet'),
  attempt: Count('number of its latest attempt; the first is 1, 0: none yet'),
};

export const OutcomeViewSchema = Closed(outcomeFields);
export type OutcomeView = Shown<typeof OutcomeViewSchema>;

export const AttemptViewSchema = Closed({
  attempt: Type.Integer({ minimum: 1, description: 'the first is 1' }),
  agent: Text('who ran it'),
  fencingToken: Count('sequence of the term-start under which it was assigned'),
  attemptToken: Type.Optional(
    Count(
      'sequence of the entry that assigned it: it grows from one attempt to the next; a 0.2.0 leader omits it',
    ),
  ),
  assignedAt: Time('when it was assigned'),
  startedAt: Nullable(Type.Number(), 'when its handler started'),
  endedAt: Nullable(Type.Number(), 'when it ended'),
  end: Nullable(Type.String(), 'how it ended: completed, failed, timedOut, lost, returned or cancelled'),
  error: Nullable(ErrorViewSchema, 'why it failed'),
});
export type AttemptView = Shown<typeof AttemptViewSchema>;

export const ProgressViewSchema = Closed({
  share: Type.Number({ minimum: 0, maximum: 1, description: '0–1' }),
  note: Nullable(Type.String(), 'in words'),
  agoMs: Count('since its handler said so, milliseconds'),
});
export type ProgressView = Shown<typeof ProgressViewSchema>;

export const TaskViewSchema = Closed({
  ...outcomeFields,
  type: Text('its type: decides which handler runs it'),
  priority: Type.Integer({ minimum: 1, maximum: 10, description: '10 goes first' }),
  target: Nullable(Type.String(), 'free text given with it'),
  payload: Type.Unknown({ description: 'what its handler is given' }),
  requiredCapabilities: Texts('an agent needs all of them to take it'),
  maxRetries: Count('how often it is tried again after a failure'),
  runTimeoutMs: Nullable(
    Type.Integer(),
    'how long an attempt may run, milliseconds; null: as long as it likes',
  ),
  notBefore: Nullable(Type.Number(), 'it is not assigned before this time'),
  proposal: Nullable(Type.String(), 'the proposal that has to approve it'),
  submittedAt: Time('when it was submitted'),
  endedAt: Nullable(Type.Number(), 'when it was completed, failed or cancelled'),
  progress: Nullable(
    ProgressViewSchema,
    'how far its running attempt is, as its handler says in heartbeats; null: nothing was said, or none runs',
  ),
  attempts: Type.Array(AttemptViewSchema, described('its latest attempts, oldest first')),
  isShortened: Type.Optional(
    Flag('it was too long for a message of NATS: the errors of its attempts are cut'),
  ),
  traceparent: Type.Optional(Text('the trace that it belongs to, as W3C Trace Context writes it')),
});
export type TaskView = Shown<typeof TaskViewSchema>;

/** In the units that users give, such as 3 or 2.5. */
const Weight = (description: string) => Type.Number({ minimum: 0, description });
const ShareSchema = (description: string) =>
  Described(description, { weight: Weight('together'), count: Count('how many voters') });

export const TallySchema = Described('the count', {
  approve: ShareSchema('ballots for it'),
  reject: ShareSchema('ballots against it'),
  abstain: ShareSchema('ballots that only count toward the quorum'),
  notVoted: ShareSchema('voters without a ballot'),
  quorumWeight: Weight('that must take part'),
  hasQuorum: Flag('whether enough have taken part'),
  approvalRate: Type.Number(described('approve / all ballots by weight; 0 without ballots')),
});

const BallotsSchema = (description: string) =>
  Type.Array(
    Closed({
      voter: Text('who'),
      decision: words([...decisions], 'what'),
      reason: Nullable(Type.String(), 'why'),
      at: Time('when it was cast'),
    }),
    described(description),
  );

const PeopleSchema = Closed({
  names: Texts('who is asked'),
  approvals: Count('how many of them must approve; one reject ends it'),
  approve: Count('how many have approved'),
  awaited: Texts('who has not answered, while answers are needed'),
  ballots: BallotsSchema('who said what'),
});

export const ProposalViewSchema = Closed({
  id: Text('id of the proposal; ids sort by time of opening'),
  type: Text('its type'),
  description: Text('what it is about, for people'),
  data: Type.Unknown(described('what voters are given to judge')),
  proposer: Text('who proposed it'),
  status: words(
    proposalStatuses,
    'open until decided; expired: no quorum, or silence of people, by the deadline; withdrawn: its task was cancelled',
  ),
  approved: Flag('whether it was approved'),
  quorum: Type.Number(described("share of the electorate's weight that must take part, 0–1")),
  weighting: words([...weightings], 'what weighs a vote'),
  openedAt: Time('when it was opened'),
  deadlineAt: Time('when it is decided at the latest'),
  decidedAt: Nullable(Type.Number(), 'when it was decided'),
  task: Nullable(Type.String(), 'the task that waits for it'),
  tally: TallySchema,
  electorate: Type.Array(
    Closed({ id: Text('a voter'), weight: Weight('of its vote') }),
    described('who may vote; fixed when it opened; empty: people alone decide'),
  ),
  ballots: BallotsSchema('who voted what'),
  isShortened: Type.Optional(
    Flag(
      'it was too long for a message of NATS: the reasons in ballots are cut, or ballots and electorate are empty; the tally is whole',
    ),
  ),
  people: Nullable(
    PeopleSchema,
    'people whom it asks by name, who are in no electorate and no tally; null: it asks nobody so',
  ),
});
export type ProposalView = Shown<typeof ProposalViewSchema>;

export const AgentViewSchema = Closed({
  id: Text('id of the agent'),
  state: words(memberStates, 'how it stands in the fleet'),
  suspicion: Nullable(
    words(suspicions, 'beats: they are late; inbox: it beats, and does not answer what it is sent'),
    'why it is suspect; null: it is not',
  ),
  incarnation: Text('one life of its process'),
  capabilities: Texts('what it can do'),
  handles: Texts('task types it has handlers for; *: any'),
  priority: Type.Number(described('weight in elections and in votes by priority')),
  slots: Type.Integer({ minimum: 1, description: 'how many tasks at once' }),
  electable: Flag('whether it may lead'),
  labels: Type.Record(Type.String(), Type.String(), described('free-form')),
  running: Count('slots in use'),
  completed: Count('tasks it has completed since it joined'),
  joinedAt: Time('when it joined'),
  isLeader: Flag('leads the fleet'),
  isStandby: Flag('follows the ledger and could lead'),
  activity: Nullable(Type.String(), 'state of its statechart by its last beat'),
  health: Nullable(Type.Number(), 'by its last beat, 0–1; null: none was heard yet'),
  load: Type.Number(described('0–1: the larger of the reported one and used slots / slots')),
  score: Type.Number(described('priority + health − load: the highest leads')),
  lagMs: Nullable(Type.Number(), 'event-loop lag by its last beat, milliseconds'),
  heardMsAgo: Nullable(Type.Number(), 'age of its last beat, milliseconds; null: none was heard yet'),
});
export type AgentView = Shown<typeof AgentViewSchema>;

export const CandidateSchema = Closed({
  id: Text('an agent'),
  score: Type.Number(described('its score then')),
});

export const ElectionViewSchema = Described('the last election, and counts of all', {
  cause: Nullable(
    words(
      ['start', 'leader.gone', 'leader.silent', 'leader.resigned', 'handover', 'trigger'],
      'why somebody stood',
    ),
    'why the last election was held; null: there was none',
  ),
  candidates: Type.Array(CandidateSchema, described('who could stand, best first')),
  durationMs: Nullable(Type.Number(), 'from the vacancy to the term-start, milliseconds'),
  elections: Count('elections that ended'),
  leaderChanges: Count('elections that ended with another leader'),
});

/** As seen by the process that replies. */
export const DurabilityViewSchema = Described('what an acknowledgement means on this broker', {
  word: words(
    durabilityWords,
    'durable: written to disk by servers that keep it; at_risk: something is known to be wrong; unknown: not everything is known',
  ),
  meaning: Text('what has happened to an entry when it is acknowledged'),
  reasons: Texts('why it is not durable; empty: it is'),
  version: Nullable(
    Type.String(),
    'of the nats-server that who answers is connected to; null: not known, or it does not say',
  ),
  replicas: Nullable(Type.Integer({ minimum: 1 }), 'copies of the ledger; null: not known yet'),
  storage: Nullable(Type.String(), "the stream's storage; null: not known yet"),
  fsync: words(
    [...fsyncPolicies, 'unknown'],
    'always: the server writes to disk before it acknowledges; lazy: some time after',
  ),
  fsyncSource: Nullable(
    words(
      fsyncSources,
      'started: who answers is of a program that started the server; asserted: an operator says so',
    ),
    'who knows; null: nobody',
  ),
});

const FormatViewSchema = Described('the ledger format; absent in an answer of release 0.2.0', {
  current: Count('the format that the fleet writes'),
  latest: Count('the newest format that the answering process knows'),
  behind: Type.Array(
    Closed({ id: Text('the agent'), format: Count('the highest format that it announces') }),
    described('electable agents that announce less than `latest`: at most ten, lowest format first'),
  ),
  behindTotal: Count('how many such agents there are'),
});
export type FormatView = Shown<typeof FormatViewSchema>;

export const StatusViewSchema = Described('how the fleet stands', {
  fleet: Text('its name'),
  health: words(healthWords, 'of the fleet as a whole'),
  reasons: Texts('why it is not healthy; empty: it is'),
  hasLeader: Flag('whether somebody leads'),
  leader: Nullable(Type.String(), 'who leads'),
  term: Count('number of the last election; only grows'),
  fencingToken: Count('sequence of the term-start'),
  sinceMs: Nullable(Type.Number(), 'how long the leader has led, milliseconds'),
  sequence: Count('sequence of the last ledger entry taken into account'),
  election: ElectionViewSchema,
  agents: Described('members by state', {
    total: Count('known, without those that left'),
    alive: Count('ready for work'),
    suspect: Count('not heard of lately'),
    draining: Count('take no new work'),
    dead: Count('found dead, not yet forgotten'),
    left: Count('left, not yet forgotten'),
    averageHealth: Nullable(Type.Number(), 'of those present; null: nobody is'),
    averageLoad: Nullable(Type.Number(), 'of those present; null: nobody is'),
  }),
  pauses: Type.Array(
    Closed({
      name: Text('what does not start: type:NAME, capability:NAME, or * for everything'),
      since: Time('when it was paused'),
      by: Nullable(Type.String(), 'who paused it; null: not known'),
      reason: Nullable(Type.String(), 'why'),
    }),
    described('work that is held back, the longest first'),
  ),
  tasks: Described('tasks', {
    total: Count('kept'),
    byStatus: CountsOf(taskStatuses, 'by status'),
    byType: Counts('by type'),
    retries: Count('attempts after the first'),
    completedPerMinute: Type.Number(described('completed in the last minute of ledger time')),
    waitingMs: Nullable(
      Type.Number(),
      'mean time from submission, or from notBefore, to the first assignment, of those first assigned in the last minute, milliseconds; null: none was',
    ),
    oldestWaitingMs: Nullable(
      Type.Number(),
      'since the submission of the oldest pending task, milliseconds; null: none is pending',
    ),
  }),
  proposals: Described('proposals', {
    total: Count('kept'),
    byStatus: CountsOf(proposalStatuses, 'by status'),
  }),
  recovery: Described('what the fleet has recovered from', {
    deaths: Count('agents found dead'),
    reassigned: Count('tasks whose attempt was lost and that went to another agent'),
    reElections: Count('elections because a leader was gone or silent'),
  }),
  durability: DurabilityViewSchema,
  format: Type.Optional(FormatViewSchema),
});
export type StatusView = Shown<typeof StatusViewSchema>;

const next = Nullable(
  Type.String(),
  'cursor of the next page: give it as `cursor`, with the same filter; null: this is the last one',
);

export const TasksPageSchema = Described('a page of tasks', {
  tasks: Type.Array(TaskViewSchema, described('those of this page, in the order asked for')),
  total: Nullable(
    Type.Integer({ minimum: 0 }),
    'how many fit the filter; null: not counted, since too many had to be searched for the text',
  ),
  next,
  byStatus: CountsOf(taskStatuses, 'all tasks that are kept, whatever the filter, by status'),
  byType: Counts('all tasks that are kept, whatever the filter, by type'),
});
export type TasksPage = Shown<typeof TasksPageSchema>;

export const ProposalsPageSchema = Described('a page of proposals', {
  proposals: Type.Array(ProposalViewSchema, described('those of this page, in the order asked for')),
  total: Count('how many fit the filter'),
  next,
  byStatus: CountsOf(proposalStatuses, 'all proposals that are kept, whatever the filter, by status'),
});
export type ProposalsPage = Shown<typeof ProposalsPageSchema>;

export const AgentsPageSchema = Described('a page of agents', {
  agents: Type.Array(AgentViewSchema, described('those of this page, by id')),
  total: Count('how many fit the filter'),
  next,
});
export type AgentsPage = Shown<typeof AgentsPageSchema>;
