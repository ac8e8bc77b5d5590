/**
 * Schemas (typebox) of a fleet's public views, shared by NATS, HTTP and the command. Times are ledger time in milliseconds since
 * 1970, unless their name says otherwise.
 */
import { Type, type Static, type TInteger, type TProperties, type TSchema } from '../validation/schema.ts';
import { durabilityWords, fsyncPolicies, fsyncSources } from '../../domain/health/durability.ts';
import {
  decisions,
  electionCauses,
  memberStates,
  proposalStatuses,
  taskStatuses,
  weightings,
  taskKinds,
} from '../../domain/base/statuses.ts';
import { withViewedOptions } from '../messages/task-options.ts';
import { slotPools } from '../../domain/base/slots.ts';
import { submitter } from '../messages/submitter.ts';
import { IndexValueSchema } from '../messages/task-index.ts';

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
export const Counts = (description: string) =>
  Type.Record(Type.String(), Type.Integer({ minimum: 0 }), { description });

const suspicions = ['beats', 'inbox'] as const;
export type Suspicion = (typeof suspicions)[number];
export const healthWords = ['healthy', 'degraded', 'unhealthy'] as const;

export function CountsOf<const T extends string>(names: readonly T[], description: string) {
  const counts = Object.fromEntries(names.map((name) => [name, Count(name.replace('_', ' '))]));
  return Described(description, counts as Record<T, TInteger>);
}

/** The ledger position that a reply reflects. */
export const AsOfSchema = Described('how recent the response is', {
  sequence: Count('sequence of the last ledger entry included'),
  term: Count('term of that entry'),
});
export type AsOf = Shown<typeof AsOfSchema>;

export const causeFields = {
  message: Text('what went wrong'),
  name: Type.Optional(Text('error class, such as TypeError')),
  code: Type.Optional(Text('error code set by the handler')),
};
export const ErrorViewSchema = Closed({
  ...causeFields,
  causes: Type.Optional(Type.Array(Closed(causeFields), described('chain of causes, nearest first'))),
  stack: Type.Optional(Text('stack trace, one line per frame, innermost first')),
});

export const PreviewSchema = Described('replaces a large value, whose own field is then null', {
  text: Text('the start of its JSON text'),
  bytes: Count('size of its whole JSON text'),
  hash: Type.Optional(Text('only of a value in the value stream: SHA-256 of its JSON text, in base64url')),
});
export type PreviewView = Shown<typeof PreviewSchema>;

const outcomeFields = {
  id: Text('id of the task; ids sort by time of submission'),
  status: words(taskStatuses, 'task status'),
  result: Type.Optional(Type.Unknown({ description: "the handler's result; only of a completed task" })),
  resultPreview: Type.Optional(PreviewSchema),
  error: Type.Optional(ErrorViewSchema),
  agent: Nullable(Text('an agent'), 'agent of the latest attempt; null before the first'),
  attempt: Count('number of the latest attempt, from 1; 0 before the first'),
  unread: Type.Optional(Count('messages that it had not read when it ended; absent if there were none')),
  unfinished: Type.Optional(
    Described('the steps that a cancelled run has not run; present until the run is finished or dismissed', {
      steps: Type.Array(Type.String(), { description: 'the steps that a retry with `finish` runs first' }),
      needsAttention: Type.Optional(
        Flag('one may be a compensation or has failed tries, or the cleanup has not ended'),
      ),
    }),
  ),
};

export const OutcomeViewSchema = Closed(outcomeFields);
export type OutcomeView = Shown<typeof OutcomeViewSchema>;

export const AttemptViewSchema = Closed({
  attempt: Type.Integer({ minimum: 1, description: 'attempt number, from 1' }),
  agent: Text('who ran it'),
  fencingToken: Count('token of the term in which it was assigned'),
  attemptToken: Count('grows from one attempt to the next'),
  assignedAt: Time('when it was assigned'),
  startedAt: Nullable(Type.Number(), 'when its handler started'),
  endedAt: Nullable(Type.Number(), 'when it ended'),
  end: Nullable(
    Type.String(),
    'how it ended: completed, failed, timedOut, lost, returned, cancelled or suspended',
  ),
  error: Nullable(ErrorViewSchema, 'why it failed'),
  blame: Type.Optional(
    Described('what made it fail, if its agent reported that', {
      step: Type.Optional(Text('the step or wait that threw')),
      message: Type.Optional(Count('number of the message that a retry with `skip` drops')),
      isStored: Type.Optional(Flag('a stored failure ended the handler, so a retry needs `from` or `fresh`')),
      isCleanup: Type.Optional(Flag('it belongs to a cleanup, which a retry continues')),
      isPayload: Type.Optional(Flag('the schema refused the payload, so the handler did not run')),
      isExhausted: Type.Optional(Flag('the default tries of the task, a step or a child have run out')),
      isInDoubt: Type.Optional(Flag('the error of a child leaves its outcome unknown')),
    }),
  ),
  log: Type.Optional(Text('the last 4 KiB of its log; only if its handler logged and then threw')),
});
export type AttemptView = Shown<typeof AttemptViewSchema>;

export const ProgressViewSchema = Closed({
  share: Type.Number({ minimum: 0, maximum: 1, description: '0–1' }),
  note: Nullable(Type.String(), 'progress note'),
  agoMs: Count('time since the handler reported it, in milliseconds'),
});
export type ProgressView = Shown<typeof ProgressViewSchema>;

export const RunningStepsSchema = Described('the steps that are running, according to heartbeats', {
  names: Texts('the first 10 of them'),
  since: Type.Optional(Type.Array(Type.Number(), described('when each of those began'))),
  total: Count('how many are running'),
});

export const TickSchema = Described('the tick for which a schedule submitted the task', {
  schedule: Text('name of the schedule'),
  at: Time('the time for which the tick was planned, or that of a manual run'),
  isManual: Flag('the run was requested, and is no tick'),
});

const OutputRecordSchema = Closed({
  attempt: Type.Integer({ minimum: 1, description: 'attempt number, from 1' }),
  agent: Text('who ran it'),
  pieces: Nullable(Count('a count'), 'how many pieces it wrote; null if its agent has not reported its end'),
  kept: Count('how many of its first pieces a later attempt does not write again'),
  unsaved: Type.Optional(
    Type.Array(
      Type.Integer(),
      described('exceptions from `kept`: the tries of steps that were not saved, by their first piece'),
    ),
  ),
  isDiscarded: Flag('a fresh retry has withdrawn all of it'),
});

const OperationView = (description: string) =>
  Nullable(
    Closed({
      kind: Type.Optional(Text('such as step, call or receive')),
      name: Text('its name in the handler'),
    }),
    description,
  );

export const DivergedSchema = Described(
  'present while the code does not match the journal; the task is then suspended, except while an agent tries a replay',
  {
    since: Time('when it first diverged'),
    expected: OperationView('the first record that the replay did not reach; null if the agent named none'),
    instead: OperationView('what the handler began in its place; null if it ended or stalled'),
    message: Text('the reason that the agent gave'),
    agent: Text('the agent that declined it last'),
    offerAt: Time('when it is offered again, even if every agent has declined it'),
    remedies: Texts('what lets it go on'),
  },
);

const taskFields = {
  ...outcomeFields,
  tick: Type.Optional(TickSchema),
  version: Type.Optional(Count('the lowest version of its type that may run it; default 1')),
  startVersion: Type.Optional(
    Count('the version that first ran it; if it has run and this is absent, that was version 1'),
  ),
  ranVersion: Type.Optional(
    Count('the highest version that has run it, if an unread message has raised `version` above that'),
  ),
  parent: Type.Optional(Text('id of its parent task')),
  submitter,
  messageFor: Type.Optional(
    Text(
      'set if this task only keeps an invalid message as its payload: the id of the recipient, to which a retry delivers it',
    ),
  ),
  predecessor: Type.Optional(Text('id of the task that it continues')),
  successor: Type.Optional(
    Text('id of the task that continues it; the outcome is that of the latest successor'),
  ),
  cleanup: Type.Optional(
    Described('the cleanup that is running after a cancellation or expiry', {
      since: Time('when the cleanup began'),
      until: Time(
        'when the task ends at the latest; while a pause holds the cleanup, if that ended now; while it waits for its descendants, without that wait; for a diverged task, if code follows it at its next offer',
      ),
      isExpiry: Flag('it has expired, and will fail with EXPIRED'),
    }),
  ),
  diverged: Type.Optional(DivergedSchema),
  waiting: Type.Optional(
    Described(
      'what the task waits for; present once it has saved a value, suspended or been sent a message',
      {
        kind: Type.Optional(
          words(
            taskKinds,
            'what it is, as its agent has announced; inferred before its first attempt, and for a bare handler',
          ),
        ),
        note: Nullable(Type.String(), 'a sentence that describes its progress'),
        wakeAt: Nullable(Type.Number(), 'when it wakes at the latest; null unless suspended until a time'),
        unread: Count('messages that it was sent and has not read'),
        openChildren: Count('its children and votes that have not ended'),
        states: Texts('active leaf states of its statechart, as dotted paths'),
        undoing: Type.Optional(
          words(['begun', 'done'], "only if it, or an actor's call, is being undone or has been"),
        ),
        actor: Type.Optional(
          Described('only of an actor that has run', {
            call: Nullable(Type.Integer(), 'number of the unread message whose method has begun a step'),
          }),
        ),
      },
    ),
  ),
  enteredAt: Type.Optional(
    Time(
      'when a task with a name or saved state entered its current state; without a statechart, its status counts',
    ),
  ),
  index: Type.Optional(
    Type.Record(Type.String(), IndexValueSchema, {
      description: 'its indexed fields, as they were last stored; a date is in milliseconds since 1970',
    }),
  ),
  indexError: Type.Optional(Text('why its index could not be computed')),
  failingSince: Type.Optional(Time('when the step that is being retried was first tried')),
  canRetryNow: Type.Optional(Flag('it is in backoff, which a retry with `now` would end')),
  type: Text('task type, which selects the handler'),
  priority: Type.Integer({ minimum: 1, maximum: 10, description: '10 goes first' }),
  target: Nullable(Type.String(), 'free text that the submitter set'),
  payload: Type.Unknown({ description: 'input for the handler' }),
  requiredCapabilities: Texts('capabilities that an agent must have'),
  maxRetries: Count('maximum number of retries after a failure'),
  runTimeoutMs: Nullable(Type.Integer(), 'time limit of an attempt, in milliseconds; null for no limit'),
  notBefore: Nullable(Type.Number(), 'it is not assigned before this time'),
  proposal: Nullable(Type.String(), 'the proposal that has to approve it'),
  submittedAt: Time('when it was submitted'),
  endedAt: Nullable(Type.Number(), 'when it was completed, failed or cancelled'),
  waitingMs: Type.Optional(
    Time('how long it waited for its first attempt, in milliseconds; absent before that'),
  ),
  runMs: Type.Optional(
    Time('run time of an ended task in milliseconds, without retried attempts and time spent suspended'),
  ),
  progress: Nullable(
    ProgressViewSchema,
    'progress of the running attempt, from heartbeats; null if none was reported or no attempt is running',
  ),
  runningSteps: Type.Optional(RunningStepsSchema),
  atSteps: Type.Optional(
    Type.Array(
      Type.String(),
      described('the steps that a workflow waits at (the first five), is running, or has failed at'),
    ),
  ),
  attempts: Type.Array(AttemptViewSchema, described('its latest attempts, oldest first')),
  output: Type.Optional(
    Type.Array(OutputRecordSchema, described('the latest 32 attempts that are known to have written output')),
  ),
  storedOutput: Type.Optional(
    Described('the position at which its stored output ends', {
      attempt: Count('the attempt of the last stored piece'),
      number: Count('the number of that piece'),
      discarded: Count('a fresh retry has withdrawn the output up to this attempt; otherwise 0'),
    }),
  ),
  failureHook: Type.Optional(
    Described('the `onFailure` task of its latest failure; not included in lists', {
      id: Nullable(Type.String(), "the hook's task; null until it has been submitted"),
      status: words(taskStatuses, 'its status; pending until it has been submitted'),
    }),
  ),
  owesCleanup: Type.Optional(Flag('the workflow has failed, and cancelling it would run its cleanup')),
  retryAdvice: Type.Optional(
    Described(
      'why a plain retry of this failed task would be refused or may not help; not included in lists',
      {
        allows: words(
          ['any', 'restart', 'none'],
          'which retries are accepted; restart means `from` or `fresh`',
        ),
        text: Text('the reason, and the remedy if there is one'),
        canAskAgain: Type.Optional(
          Flag('a retry that asks again would open a new vote for it or a descendant'),
        ),
      },
    ),
  ),
  payloadPreview: Type.Optional(PreviewSchema),
  incomplete: Type.Optional(Text('why the view lacks data that is in the value stream')),
  isShortened: Type.Optional(Flag('attempt errors were truncated and logs omitted to fit a NATS message')),
  traceparent: Type.Optional(Text('W3C traceparent of the task')),
};
export const TaskViewSchema = Closed(withViewedOptions(taskFields));
export type TaskView = Shown<typeof TaskViewSchema>;

/** In the units that users give, such as 3 or 2.5. */
const Weight = (description: string) => Type.Number({ minimum: 0, description });
const ShareSchema = (description: string) =>
  Described(description, { weight: Weight('total weight'), count: Count('how many voters') });

export const TallySchema = Described('the vote count', {
  approve: ShareSchema('ballots for it'),
  reject: ShareSchema('ballots against it'),
  abstain: ShareSchema('ballots that only count toward the quorum'),
  notVoted: ShareSchema('voters without a ballot'),
  quorumWeight: Weight('weight that must take part'),
  hasQuorum: Flag('whether the quorum is met'),
  approvalRate: Type.Number(described('approve / all ballots by weight; 0 without ballots')),
});

const BallotsSchema = (description: string) =>
  Type.Array(
    Closed({
      voter: Text('the voter'),
      decision: words([...decisions], 'the decision'),
      reason: Nullable(Type.String(), 'the reason given'),
      at: Time('when it was cast'),
      team: Type.Optional(Text('the team as whose member the person voted')),
      seat: Type.Optional(Text('in a panel, the seat that the voter filled')),
      choice: Type.Optional(Text('the choice that it approves')),
      isError: Type.Optional(Flag('present if the voter abstained because it failed')),
    }),
    described(description),
  );

const PeopleSchema = Closed({
  names: Texts('the named people'),
  teams: Type.Optional(Texts('the teams whose members may approve')),
  approvals: Count(
    'approvals required, of named people and members together; one rejection ends the proposal',
  ),
  approve: Count('how many approvals count; that of the verified submitter or the sender alone does not'),
  awaited: Texts('people who have not voted, while ballots are needed'),
  awaitedMembers: Type.Optional(Count('with teams: how many more members must approve')),
  ballots: BallotsSchema('ballots of the people'),
});

const VoterErrorSchema = Described('the latest error of a vote function, even if a ballot followed', {
  agent: Text('the agent that failed'),
  message: Text('what went wrong'),
  at: Time('when it failed'),
  count: Count('how many errors the seat or the voter has had'),
});

const SeatSchema = Closed({
  seat: Text('a capability'),
  agent: Nullable(Type.String(), 'the agent that cast its ballot'),
  decision: Nullable(words([...decisions], 'the decision'), 'null without a ballot'),
  choice: Type.Optional(Text('the choice that it approves')),
  error: Nullable(VoterErrorSchema, 'the latest error, even if a ballot followed'),
  whyEmpty: Type.Optional(Text('present if every agent that can fill it has another seat')),
  hasAgent: Type.Optional(
    Flag('whether a live agent can fill it; only of an open seat, over HTTP with the scope read'),
  ),
});

const PanelSchema = Described(
  'the fixed seats that decide in place of an electorate; the tally counts them',
  {
    seats: Type.Array(SeatSchema, described('the seats')),
    needs: Count('how many seats must approve, or agree on a choice'),
    choices: Type.Optional(Texts('what the seats choose from')),
    distinct: Type.Optional(Flag('true if no agent may fill two seats')),
  },
);

export const ProposalViewSchema = Closed({
  id: Text('id of the proposal; ids sort by time of opening'),
  type: Text('proposal type'),
  description: Text('description for people'),
  data: Type.Unknown(described('data for voters to judge')),
  dataPreview: Type.Optional(PreviewSchema),
  proposer: Text('who proposed it'),
  status: words(
    proposalStatuses,
    'open until decided; expired: no quorum, or no ballot from people, by the deadline; withdrawn: its task was cancelled, expired or no longer waits for it',
  ),
  approved: Flag('whether it was approved'),
  quorum: Type.Number(described("share of the electorate's weight that must take part, 0–1")),
  weighting: words([...weightings], 'how votes are weighted'),
  openedAt: Time('when it was opened'),
  deadlineAt: Time('deadline for the decision'),
  decidedAt: Nullable(Type.Number(), 'when it was decided'),
  task: Nullable(Type.String(), 'the task that waits for it'),
  taskName: Type.Optional(Text('the name of that task, if it has one; only over HTTP with the scope read')),
  awaitsCaller: Type.Optional(
    Flag(
      "whether it awaits the caller's ballot; present in the caller's inbox, and when you read a single open proposal that has teams",
    ),
  ),
  tally: TallySchema,
  electorate: Type.Array(
    Closed({
      id: Text('a voter'),
      weight: Weight('weight of its vote'),
      isKept: Type.Optional(
        Flag('present if it had gone when the electorate was taken, and its place is kept'),
      ),
      error: Type.Optional(VoterErrorSchema),
    }),
    described(
      'the eligible voters, who do not change once they are chosen; empty if only people or a panel decide',
    ),
  ),
  awaitsElectorate: Type.Optional(Flag('the agents are to vote, but the electorate has not been chosen yet')),
  ballots: BallotsSchema('ballots of the electorate or the panel'),
  panel: Type.Optional(PanelSchema),
  choice: Type.Optional(Text('the choice that the panel approved')),
  isShortened: Type.Optional(
    Flag(
      'ballot reasons were truncated, or ballots and electorate omitted, to fit a NATS message; the tally is complete',
    ),
  ),
  submitter,
  sender: Type.Optional(
    Type.String({
      description:
        'verified sender of the last message that the asking task had read; absent if that is the submitter',
    }),
  ),
  people: Nullable(
    PeopleSchema,
    'named approvers, counted separately from the electorate and tally; null if there are none',
  ),
});
export type ProposalView = Shown<typeof ProposalViewSchema>;

export const AgentViewSchema = Closed({
  id: Text('id of the agent'),
  state: words(memberStates, 'membership state'),
  suspicion: Nullable(
    words(
      suspicions,
      'beats: its heartbeats are late; inbox: it sends heartbeats but does not reply to messages',
    ),
    'why it is suspect: its heartbeats are late (beats), or it does not reply to messages (inbox); otherwise null',
  ),
  incarnation: Text('identifies one run of its process'),
  capabilities: Texts('capabilities of the agent'),
  handles: Texts('task types it has handlers for; *: any'),
  versions: Type.Optional(
    Type.Array(
      Closed({
        type: Text('a task type'),
        version: Count('its highest version of that type'),
        lower: Type.Optional(
          Type.Array(Count('a version'), described('the older handlers that it keeps for begun tasks')),
        ),
      }),
      described('its version of each task type; a type that is not listed has version 1'),
    ),
  ),
  priority: Type.Number(described('weight in elections and in votes by priority')),
  slots: Type.Integer({ minimum: 1, description: 'maximum number of concurrent tasks' }),
  pools: Type.Optional(
    Type.Array(
      Closed({
        name: Type.Enum(
          [...slotPools],
          described('tasks: plain tasks and bare handlers; actors: also machines'),
        ),
        slots: Count('how many of these it runs at once'),
        running: Count('slots in use'),
      }),
      described('its default pools of slots; absent if `slots` was set, so that any task may use any slot'),
    ),
  ),
  electable: Flag('whether it can become leader'),
  retired: Type.Optional(Flag('present if it is retired, and gets only the tasks that need its version')),
  labels: Type.Record(Type.String(), Type.String(), described('free-form')),
  running: Count('slots in use'),
  completed: Count('tasks it has completed since it joined'),
  joinedAt: Time('when it joined'),
  isLeader: Flag('leads the fleet'),
  isStandby: Flag('whether it replicates the ledger as a standby'),
  activity: Nullable(Type.String(), 'statechart state in its last heartbeat'),
  health: Nullable(Type.Number(), 'health in its last heartbeat, 0–1; null before the first'),
  load: Type.Number(described('the larger of the reported load and used slots / slots, 0–1')),
  score: Type.Number(described('priority + health − load; the highest score wins an election')),
  lagMs: Nullable(Type.Number(), 'event loop lag in its last heartbeat, in milliseconds'),
  heardMsAgo: Nullable(Type.Number(), 'age of its last heartbeat, in milliseconds; null before the first'),
});
export type AgentView = Shown<typeof AgentViewSchema>;

export const CandidateSchema = Closed({
  id: Text('an agent'),
  score: Type.Number(described('its score then')),
});

export const ElectionViewSchema = Described('the last election, and election counts', {
  cause: Nullable(
    words(electionCauses, 'why somebody stood'),
    'why the last election was held; null: there was none',
  ),
  candidates: Type.Array(CandidateSchema, described('candidates, best first')),
  durationMs: Nullable(Type.Number(), 'from the vacancy to the term-start, milliseconds'),
  elections: Count('elections that ended'),
  leaderChanges: Count('elections that changed the leader'),
});

/** As seen by the process that replies. */
export const DurabilityViewSchema = Described('what an acknowledgement means on this broker', {
  word: words(
    durabilityWords,
    'durable: written to disk by reliable servers; at_risk: a known problem; unknown: not enough information',
  ),
  meaning: Text('what has happened to an entry when it is acknowledged'),
  reasons: Texts('reasons why it is not durable; empty if it is'),
  version: Nullable(Type.String(), 'nats-server version that the responder is connected to; null if unknown'),
  replicas: Nullable(Type.Integer({ minimum: 1 }), 'copies of the ledger; null: not known yet'),
  storage: Nullable(Type.String(), "the stream's storage; null: not known yet"),
  fsync: words(
    [...fsyncPolicies, 'unknown'],
    'always: the server writes to disk before it acknowledges; lazy: some time after',
  ),
  fsyncSource: Nullable(
    words(fsyncSources, 'started: the responding program started the server; asserted: set by an operator'),
    'source of this information; null if unknown',
  ),
});

const FormatViewSchema = Described('the ledger format', {
  current: Count('the format that the fleet writes'),
  latest: Count('the newest format that the answering process knows'),
  behind: Type.Array(
    Closed({ id: Text('the agent'), format: Count('the highest format that it announces') }),
    described('electable agents that announce less than `latest`: at most ten, lowest format first'),
  ),
  behindTotal: Count('how many such agents there are'),
});
export type FormatView = Shown<typeof FormatViewSchema>;

const PassedMessagesSchema = Closed({
  recipient: Text('its type and name, or else its id'),
  first: Count('the first sequence that was passed'),
  last: Count('the last sequence that was passed'),
  count: Count('messages that the recipient lacks'),
});

const SourceViewSchema = Closed({
  name: Text('name of the source, and type of its task'),
  stream: Nullable(Type.String(), 'the stream of its position, or else the one that its agents name'),
  state: words(
    ['reading', 'paused', 'unassigned', 'waiting', 'stopped'],
    'a waiting source continues by itself, and a stopped one does not',
  ),
  position: Nullable(
    Type.Integer(),
    'the last sequence that is done; null until an agent has resolved first or new',
  ),
  lag: Nullable(
    Type.Integer(),
    "matching messages after the position, as of its agent's last heartbeat; null: not known",
  ),
  refused: Count('messages that it has ever refused, including those retried since'),
  refusedType: Text('type of the failed tasks that keep those messages'),
  task: Text('id of its latest task'),
  agent: Nullable(Type.String(), 'the agent that runs it'),
  reason: Type.Optional(Text('why it is waiting or has stopped')),
  remedy: Type.Optional(Text('how to let it continue')),
  heldBy: Type.Optional(Text('id of the task that it waits for')),
  behindSince: Type.Optional(
    Time('when the stream stored the oldest message that is not done; absent if there is no known lag'),
  ),
  awaitedVersion: Type.Optional(Count('the wider version for whose return it is waiting')),
  missed: Type.Optional(
    Type.Array(
      Closed({
        version: Count('the version that was away'),
        first: Count('the first sequence'),
        last: Count('the last sequence'),
      }),
      described(
        'the latest ranges of sequences that a version with fewer subjects has passed; absent if none',
      ),
    ),
  ),
  passed: Type.Optional(
    Type.Array(
      PassedMessagesSchema,
      described('messages of failed or diverged recipients that it has yet to read again; absent if none'),
    ),
  ),
  lost: Type.Optional(
    Type.Array(
      PassedMessagesSchema,
      described('the latest passed messages that it has not found again; absent if none'),
    ),
  ),
  skipped: Type.Optional(Count("removed sequences that it has passed at the stream's start; absent if none")),
  warnings: Type.Optional(
    Type.Array(
      Closed({ text: Text('what is wrong'), remedy: Text('how to fix it') }),
      described('why it may miss messages, as its agent has found; absent if there are none'),
    ),
  ),
});
export type SourceView = Shown<typeof SourceViewSchema>;

export const StatusViewSchema = Described('fleet status', {
  fleet: Text('fleet name'),
  health: words(healthWords, 'overall health'),
  reasons: Texts('reasons why it is not healthy; empty if it is'),
  hasLeader: Flag('whether somebody leads'),
  leader: Nullable(Type.String(), 'who leads'),
  term: Count('number of the last election; only grows'),
  fencingToken: Count('grows with every term, also across a restore'),
  sinceMs: Nullable(Type.Number(), 'how long the leader has led, milliseconds'),
  sequence: Count('sequence of the last ledger entry included'),
  election: ElectionViewSchema,
  agents: Described('members by state', {
    total: Count('known agents, excluding those that left'),
    alive: Count('ready for work'),
    suspect: Count('agents with late heartbeats or unanswered messages'),
    draining: Count('agents that accept no new tasks'),
    dead: Count('declared dead and still listed'),
    left: Count('departed and still listed'),
    averageHealth: Nullable(Type.Number(), 'mean over present agents; null if there are none'),
    averageLoad: Nullable(Type.Number(), 'mean over present agents; null if there are none'),
  }),
  pauses: Type.Array(
    Closed({
      name: Text('what is paused: type:NAME, capability:NAME, or * for all work'),
      since: Time('when it was paused'),
      until: Type.Optional(Time('when it ends by itself; only of a pause that a handler asked for')),
      by: Nullable(Type.String(), 'who paused it; null: not known'),
      reason: Nullable(Type.String(), 'the reason given'),
    }),
    described('active pauses, oldest first'),
  ),
  sources: Type.Optional(
    Type.Array(SourceViewSchema, described('sources by name; absent if there are none')),
  ),
  hold: Type.Optional(
    Described('present while the fleet is held after a restore, which lasts until * is resumed', {
      since: Time('when the hold began'),
      datedAt: Time('the time of the backup, at which new messages are dated'),
    }),
  ),
  tasks: Described('tasks', {
    total: Count('kept'),
    byStatus: CountsOf(taskStatuses, 'by status'),
    byType: Counts('by type'),
    retries: Count('attempts after the first'),
    droppedEarly: Type.Optional(Count('ended tasks dropped for space in the value stream; absent if none')),
    completedPerMinute: Type.Number(described('completed in the last minute of ledger time')),
    failedPerMinute: Type.Number(described('failed in the last minute and not retried since')),
    waitingMs: Nullable(
      Type.Number(),
      'mean time from submission, or from notBefore, to the first assignment, of those first assigned in the last minute, milliseconds; null: none was',
    ),
    oldestWaitingMs: Nullable(
      Type.Number(),
      'since the oldest pending task was submitted or last woken, milliseconds; null: none is pending',
    ),
  }),
  proposals: Described('proposals', {
    total: Count('kept'),
    byStatus: CountsOf(proposalStatuses, 'by status'),
  }),
  history: Type.Optional(
    Described('how far the completed and cancelled runs reach back; absent if none is kept', {
      since: Time('the end of the oldest kept run, or of a later one that a limit has dropped'),
      reachMs: Count('the time since then, milliseconds'),
    }),
  ),
  archive: Type.Optional(
    Described('the contents of the archive, which `tasks` does not count; absent if it is empty', {
      runs: Count('ended runs'),
      keys: Count('idempotency keys'),
      blocks: Count('the blocks that hold them'),
      bytes: Count('its size in the value stream'),
    }),
  ),
  recovery: Described('recovery counts', {
    deaths: Count('agents found dead'),
    reassigned: Count('tasks whose attempt was lost and that went to another agent'),
    reElections: Count('elections because a leader was gone or silent'),
  }),
  ledgerRoundTripMs: Type.Optional(
    Type.Number(
      described(
        'the round trip from the leader to the NATS server that leads the ledger, milliseconds; absent without a leader, and in a view of the past',
      ),
    ),
  ),
  durability: DurabilityViewSchema,
  format: FormatViewSchema,
  capacity: Type.Optional(
    Described('how full the fleet is; absent without a leader, and in a view of the past', {
      limits: Type.Array(
        Closed({
          setting: Text('the setting that is the limit, such as keptBytesMax'),
          used: Count('in use, without the ended tasks that can be evicted'),
          max: Type.Number(described('the value in force')),
        }),
        described('the limits on what the fleet holds'),
      ),
      waiting: Count('tasks that cannot continue until there is capacity'),
    }),
  ),
});
export type StatusView = Shown<typeof StatusViewSchema>;
