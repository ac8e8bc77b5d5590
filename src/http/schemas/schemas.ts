/**
 * HTTP request and response shapes, derived from the wire's schemas. This file adds only renamed fields, descriptions and
 * working examples.
 */
import { LowerSchema } from '../../wire/messages/admin.ts';
import { mapTaskFilters } from '../../domain/tasks/filters.ts';
import { BlockerSchema, ExplanationViewSchema } from '../../wire/views/explanation.ts';
import {
  BusyActorSchema,
  EntryViewSchema,
  EventHistoryViewSchema,
  HistoryViewSchema,
  RecentViewSchema,
  TermViewSchema,
} from '../../wire/views/history.ts';
import { BulkDeleteInputSchema, BulkRetrySchema, BulkSchema } from '../../wire/messages/tasks.ts';
import { BulkSendInputSchema } from '../../wire/messages/bulk-send.ts';
import { ProposeSchema, VoteSchema } from '../../wire/messages/votes.ts';
import { ApprovalSchema, TaskSchema } from '../../wire/messages/submit.ts';
import { FailureGroupSchema, FailuresViewSchema, RejectedActorSchema } from '../../wire/views/failures.ts';
import { TypesViewSchema, TypeViewSchema } from '../../wire/views/task-types.ts';
import { MachineSchema } from '../../wire/views/protocol-charts.ts';
import { StatechartViewSchema } from '../../wire/views/statecharts.ts';
import { InstanceViewSchema } from '../../wire/messages/instances.ts';
import { ReceiptSchema, SendSchema, WorkflowViewSchema } from '../../wire/messages/send.ts';
import { TaskTokenSchema } from '../../wire/messages/task-tokens.ts';
import { OverviewSchema } from '../../wire/views/overview.ts';
import {
  AgentViewSchema,
  AsOfSchema,
  ElectionViewSchema,
  ProposalViewSchema,
  StatusViewSchema,
  TaskViewSchema,
} from '../../wire/views/views.ts';
import {
  shapeOf,
  type Difference,
  type Differences,
  type JsonSchema,
  type Shape,
} from '../../wire/validation/naming.ts';
import { LimitSchema, LimitsViewSchema } from '../../wire/messages/limits.ts';
import { ScheduleSchema, ScheduleViewSchema } from '../../wire/messages/schedules.ts';
import { HistoryEntrySchema, InstanceHistorySchema } from '../../wire/messages/instance-history.ts';
import { StorageViewSchema, TaskStorageSchema, TypeStorageSchema } from '../../wire/views/storage.ts';
import { DrainForecastSchema } from '../../wire/views/drain-forecast.ts';
import { BlockedActorSchema, TypeSummarySchema } from '../../wire/views/type-summary.ts';
import { SettingsViewSchema } from '../../wire/messages/settings.ts';

export const says = (description: string): Difference => ({ description });

/** HTTP uses seconds for this field; the wire uses milliseconds. */
const timeoutSeconds: Difference = {
  name: 'timeout_seconds',
  schema: { type: 'number', minimum: 0.001, maximum: 31_536_000 },
  inward: (value) => Math.round(Number(value) * 1_000),
  outward: (value) => Number(value) / 1_000,
  description:
    'deadline for the decision; default 30 for a proposal, an hour for an approval, and one day with people',
};

const proposalFields: Readonly<Record<string, Difference>> = {
  type: { name: 'proposal_type', description: 'proposal type; agents may vote by it' },
  description: says('description for people'),
  data: says('data for voters to judge: any JSON'),
  quorum: says("share of the electorate's weight that must take part; default 0.5"),
  timeoutMs: timeoutSeconds,
  weighting: says('how votes are weighted; default equal'),
  people: says('people who must approve: they alone decide, unless agents is true'),
  teams: says('teams whose members may approve, beside all of the people'),
  approvals: says('number of people who must approve, default all; with teams, of members, default 1'),
  agents: says('with people: the agents vote too, and both must approve'),
  panel: says(
    'capabilities that each have one seat, and decide in place of all agents; with people, both must approve',
  ),
  needs: says('number of seats that must approve; default a majority'),
  distinct: says('with panel: no agent fills two seats; default true'),
};

const taskFields: Readonly<Record<string, Difference>> = {
  type: { name: 'task_type', description: 'task type, which selects the handler' },
  payload: says('input for the handler: any JSON'),
  approval: says('requires approval by the fleet, or by the named people, before the task runs'),
};

const hidden: Difference = { isHidden: true };
export const taskFilterDescriptions = mapTaskFilters(({ help }) => ({ description: `tasks ${help}` }));

const bulkFields = {
  ids: says('task ids; cannot be combined with a filter'),
  ...taskFilterDescriptions,
  type: { ...taskFilterDescriptions.type, name: 'task_type' },
  status: says('tasks with this status'),
  all: says('selects every task, instead of a filter'),
  dryRun: says('only counts the matching tasks'),
  before: says('the value from a dry run; tasks that changed after it are skipped'),
  key: hidden,
};

const differences: Differences = new Map<object, Readonly<Record<string, Difference>>>([
  // An optional schema is a copy, and so needs its own entries.
  ...[TaskSchema, ScheduleSchema.properties.task, ScheduleViewSchema.properties.task].flatMap((task) => [
    [task, taskFields] as const,
    [task.properties.approval, proposalFields] as const,
  ]),
  [
    ProposeSchema,
    {
      ...proposalFields,
      choices: says('what the seats of the panel choose from; needs must then be a majority'),
      proposer: says("the proposer; default: the token's name, or http"),
      key: hidden,
      idempotencyKey: hidden,
    },
  ],
  [
    VoteSchema,
    {
      proposal: hidden,
      voter: says("the voter; with tokens it must be the token's name, which is the default"),
      decision: says('abstain counts only toward the quorum'),
      reason: says('kept with the ballot'),
    },
  ],
  [
    LowerSchema,
    {
      type: { name: 'task_type', description: 'task type' },
      version: says('the version that the agents have now'),
      task: { name: 'task_id', description: 'only this task' },
      dryRun: says('only counts the tasks'),
      reason: says('recorded in the ledger'),
    },
  ],
  [BulkSchema, bulkFields],
  [BulkDeleteInputSchema, bulkFields],
  [BulkRetrySchema, bulkFields],
  [
    BulkSendInputSchema,
    {
      ...bulkFields,
      message: says('any JSON; for actors, like {"type":"deposit","argument":5}'),
      limit: says('the most tasks that get the message, over all requests with the idempotency key'),
    },
  ],
  [
    TaskViewSchema,
    {
      id: { name: 'task_id' },
      type: { name: 'task_type' },
      error: says('why it failed; only of a failed task'),
    },
  ],
  [LimitSchema, { name: hidden, remove: hidden, key: hidden, reason: says('recorded in the ledger') }],
  [
    ScheduleSchema,
    {
      task: says('the task to submit at each tick'),
      reason: says('recorded in the ledger'),
      name: hidden,
      remove: hidden,
      key: hidden,
    },
  ],
  [
    ScheduleViewSchema,
    { task: says('its task; only if the schedule was requested by name'), type: { name: 'task_type' } },
  ],
  [
    FailureGroupSchema,
    {
      type: { name: 'task_type' },
      example: says(
        'the latest of them, with only its last attempt; for calls, their actor with the error of its rejection',
      ),
    },
  ],
  [TypeViewSchema, { type: { name: 'task_type' } }],
  [TypeSummarySchema, { type: { name: 'task_type' } }],
  [DrainForecastSchema.properties.daemons.items, { id: { name: 'task_id' }, type: { name: 'task_type' } }],
  [TypeStorageSchema, { type: { name: 'task_type' } }],
  [TaskStorageSchema, { id: { name: 'task_id' }, type: { name: 'task_type' } }],
  [StatechartViewSchema, { type: { name: 'task_type' } }],
  [
    WorkflowViewSchema,
    { id: { name: 'task_id' }, type: { name: 'task_type' }, next: { name: 'next_cursor' } },
  ],
  [InstanceHistorySchema, { id: { name: 'task_id' }, next: { name: 'next_cursor' } }],
  [HistoryEntrySchema, { error: says('why the actor failed, or the event was invalid') }],
  [WorkflowViewSchema.properties.messages.items, { error: says('why the child failed') }],
  [
    SendSchema,
    {
      id: hidden,
      type: { name: 'task_type', description: 'type of the task' },
      name: says('name of the task'),
      orStart: says('the payload and options of a task to start if no open task has the name'),
      key: hidden,
      idempotencyKey: hidden,
      isFollowed: hidden,
    },
  ],
  [SendSchema.properties.orStart, { payload: says('input for the handler: any JSON') }],
  [
    TaskTokenSchema,
    {
      id: {
        name: 'task_id',
        description: 'the task and its successors; or pass a type and a name',
      },
      type: { name: 'task_type', description: 'type of the task' },
      name: says('the token is for every task of that type that has this name, now or later'),
      ttlMs: says('lifetime of the token; default 15 minutes'),
      send: says('types of messages that it may send; `approval:*` matches by prefix; default none'),
      minVersion: says('its messages need an agent with at least this version of the type; default 1'),
      as: says('an object that identifies the visitor, of at most 1 KiB; methods get it as `caller`'),
      events: says('whether it may listen to the events of the actor; needs a name; default false'),
      messageBytes: says('largest message as JSON; default 16 KiB'),
      context: says("whether snapshots show a statechart's context, or which of its fields; default false"),
      descendants: says("whether it may read the output of the task's descendants; default false"),
      queued: says('whether it may read the questions that wait for their turn in a chat; default false'),
      start: says('a message to the name starts the task with this payload and these options'),
      once: says('false: `start` also applies after a task of the name has ended; default true'),
    },
  ],
  [TaskTokenSchema.properties.start, { payload: says('input for the handler: any JSON') }],
  [InstanceViewSchema, { id: { name: 'task_id' }, error: says('why it failed; only of a failed instance') }],
  [RejectedActorSchema, { id: { name: 'task_id' } }],
  [BlockedActorSchema, { id: { name: 'task_id' } }],
  [BusyActorSchema, { id: { name: 'task_id' } }],
  [ReceiptSchema, { id: { name: 'task_id' } }],
  [ExplanationViewSchema, { id: { name: 'task_id' } }],
  [BlockerSchema, { id: { name: 'task_id' }, type: { name: 'task_type' } }],
  [ExplanationViewSchema.properties.agents.items, { id: { name: 'agent_id' } }],
  [ProposalViewSchema, { id: { name: 'proposal_id' }, type: { name: 'proposal_type' } }],
  [AgentViewSchema, { id: { name: 'agent_id' } }],
  [ElectionViewSchema.properties.candidates.items, { id: { name: 'agent_id' } }],
]);

/** Narrows `outward` to objects, which all of these schemas are. */
const shape = (schema: object, own: Differences = new Map()) =>
  shapeOf(schema, new Map([...differences, ...own])) as {
    readonly outward: (value: object) => object;
  } & Shape;

export const shapes = {
  task: shape(TaskViewSchema),
  explanation: shape(ExplanationViewSchema),
  proposal: shape(ProposalViewSchema),
  agent: shape(AgentViewSchema),
  status: shape(StatusViewSchema),
  overview: shape(OverviewSchema),
  machine: shape(MachineSchema),
  election: shape(ElectionViewSchema),
  term: shape(TermViewSchema),
  history: shape(HistoryViewSchema),
  eventHistory: shape(EventHistoryViewSchema),
  entry: shape(EntryViewSchema),
  recent: shape(RecentViewSchema),
  failures: shape(FailuresViewSchema),
  types: shape(TypesViewSchema),
  typeSummary: shape(TypeSummarySchema),
  storage: shape(StorageViewSchema),
  drainForecast: shape(DrainForecastSchema),
  limits: shape(LimitsViewSchema),
  settings: shape(SettingsViewSchema),
  limitInput: shape(LimitSchema),
  schedule: shape(ScheduleViewSchema),
  statechart: shape(StatechartViewSchema),
  workflow: shape(WorkflowViewSchema),
  namedMessage: shape(SendSchema),
  instance: shape(InstanceViewSchema),
  instanceHistory: shape(InstanceHistorySchema),
  receipt: shape(ReceiptSchema),
  // An approval's quorum is a client's setting, which a schedule stores and shows. It is not an option.
  scheduleInput: shape(ScheduleSchema, new Map([[ApprovalSchema, { ...proposalFields, quorum: hidden }]])),
  taskInput: shape(TaskSchema),
  proposalInput: shape(ProposeSchema),
  ballotInput: shape(VoteSchema),
  bulkInput: shape(BulkSchema),
  bulkDeleteInput: shape(BulkDeleteInputSchema),
  bulkRetryInput: shape(BulkRetrySchema),
  bulkSendInput: shape(BulkSendInputSchema),
  lowering: shape(LowerSchema),
  taskToken: shape(TaskTokenSchema),
};

/** An object that has all of these fields, and no others. */
export function exactly(properties: Readonly<Record<string, JsonSchema>>): JsonSchema {
  return { type: 'object', required: Object.keys(properties), properties, additionalProperties: false };
}

/** A query that may have these parameters, and no others. */
export function someOf(properties: Readonly<Record<string, JsonSchema>>): JsonSchema {
  return { type: 'object', properties, additionalProperties: false };
}

export function orNull(type: 'string' | 'number', description: string): JsonSchema {
  return { anyOf: [{ type }, { type: 'null' }], description };
}

export const asOf = AsOfSchema as object as JsonSchema;

export const examples = {
  task: { task_type: 'scan', priority: 9, target: '192.168.1.100' },
  batch: {
    tasks: [
      { task_type: 'scan', target: '10.0.0.1' },
      { task_type: 'scan', target: '10.0.0.2' },
    ],
  },
  proposal: {
    proposal_type: 'policy_change',
    description: 'Increase detection threshold',
    data: { threshold: 0.95 },
  },
  bulk: { task_type: 'scan', dry_run: true },
  ballot: { voter: 'grace', decision: 'approve', reason: 'looks right' },
};
