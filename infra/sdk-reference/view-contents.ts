/** The sections of docs/reference/sdk/views.md: the types that reads return. */
import { HistoryEntrySchema, InstanceHistorySchema } from '../../src/wire/messages/instance-history.ts';
import { LimitViewSchema } from '../../src/wire/messages/limits.ts';
import { ScheduleViewSchema } from '../../src/wire/messages/schedules.ts';
import { ReceiptSchema, WorkflowViewSchema } from '../../src/wire/messages/send.ts';
import { SettingsViewSchema } from '../../src/wire/messages/settings.ts';
import { viewedOptionSchemas } from '../../src/wire/messages/task-options.ts';
import { ExplanationViewSchema } from '../../src/wire/views/explanation.ts';
import { FailureGroupSchema, FailuresViewSchema } from '../../src/wire/views/failures.ts';
import { TermViewSchema } from '../../src/wire/views/history.ts';
import { ProposalsPageSchema, TasksPageSchema } from '../../src/wire/views/list-pages.ts';
import { StatechartViewSchema } from '../../src/wire/views/statecharts.ts';
import { StorageViewSchema } from '../../src/wire/views/storage.ts';
import { TypesViewSchema, TypeViewSchema } from '../../src/wire/views/task-types.ts';
import { TypeSummarySchema } from '../../src/wire/views/type-summary.ts';
import {
  AgentViewSchema,
  AttemptViewSchema,
  ErrorViewSchema,
  PreviewSchema,
  ProposalViewSchema,
  StatusViewSchema,
  TaskViewSchema,
} from '../../src/wire/views/views.ts';

export interface View {
  /** The name of the type, and the heading. */
  readonly name: string;
  readonly about: string;
  /** The JSON Schema that describes its fields. Default: the doc comments of `types`. */
  readonly schema?: object;
  /** Fields of the schema that the type lacks, or that `about` covers. */
  readonly without?: readonly string[];
  /** The types whose members are listed. Default: the type of this name. */
  readonly types?: readonly string[];
}

const options = Object.keys(viewedOptionSchemas);
const sameOptions = options.filter((name) => !['forAgent', 'machineVersion', 'inputMarks'].includes(name));

export const views: readonly View[] = [
  {
    name: 'TaskView',
    about: `From \`fleet.task\`. It also has these [task options](client.md#a-task-to-submit), if they were set: ${sameOptions.map((name) => `\`${name}\``).join(', ')}, and \`agent\` as \`forAgent\`.`,
    schema: TaskViewSchema,
    without: options,
  },
  { name: 'AttemptView', about: '', schema: AttemptViewSchema },
  { name: 'TaskError', about: 'An error as the ledger stores it.', schema: ErrorViewSchema },
  {
    name: 'PreviewView',
    about: 'It replaces a large value, whose own field is then null.',
    schema: PreviewSchema,
  },
  { name: 'TaskPage', about: 'From `fleet.tasks`.', schema: TasksPageSchema },
  {
    name: 'TaskCount',
    about: 'From `fleet.countTasks`. It has `total`, `unindexed` and `groups` of a [TaskPage](#taskpage).',
    types: [],
  },
  {
    name: 'TaskOutcome',
    about:
      'From `task.outcome`. It has `id`, `status`, `agent`, `attempt` and `unread` of a [TaskView](#taskview). A `CompletedTask` adds `result`. An `UnfinishedTask` has failed or was cancelled, and adds `error` and `unfinished`.',
    types: [],
  },
  { name: 'ExplanationView', about: 'From `fleet.explain`.', schema: ExplanationViewSchema },
  {
    name: 'Workflow',
    about: 'From `fleet.workflow`.',
    schema: WorkflowViewSchema,
    without: ['next', 'totals'],
  },
  { name: 'TaskTries', about: 'From `fleet.tries`.' },
  { name: 'TaskTry', about: "One call of a step's function or, if `step` is null, of the handler." },
  {
    name: 'OutputPiece',
    about:
      'From `task.output`. It is one of the next four types. With the option `chain` or `descendants`, its field `task` is the id of the task that wrote it.',
    types: [],
  },
  { name: 'ValuePiece', about: 'A value that the handler passed to `write`.' },
  { name: 'LogPiece', about: 'A line that the handler passed to `log`.' },
  { name: 'GapPiece', about: 'It stands for pieces that are no longer available.' },
  { name: 'RestartPiece', about: 'It withdraws the pieces of a step or attempt that is repeated.' },
  { name: 'Receipt', about: 'From `send`.', schema: ReceiptSchema },
  {
    name: 'InstanceHistory',
    about: 'From `history` of an actor or instance.',
    schema: InstanceHistorySchema,
  },
  { name: 'HistoryEntry', about: '', schema: HistoryEntrySchema },
  { name: 'RetryPlan', about: 'From `fleet.planRetry`.' },
  {
    name: 'BulkResult',
    about: 'From `cancelMany`, `retryMany` and `deleteMany`.',
  },
  { name: 'SendManyResult', about: 'From `sendMany`.' },
  { name: 'MigrateResult', about: 'From `fleet.migrate`.' },
  { name: 'FailuresView', about: 'From `fleet.failures`.', schema: FailuresViewSchema },
  { name: 'FailureGroup', about: '', schema: FailureGroupSchema },
  { name: 'TypesView', about: 'From `fleet.types`.', schema: TypesViewSchema },
  { name: 'TypeView', about: '', schema: TypeViewSchema },
  { name: 'TypeSummary', about: 'From `fleet.type`.', schema: TypeSummarySchema },
  { name: 'StatechartView', about: 'From `fleet.statecharts`.', schema: StatechartViewSchema },
  {
    name: 'ScheduleView',
    about:
      'From `fleet.schedule` and `fleet.schedules`. If you ask for one schedule, it also has its [`task`](client.md#a-task-to-submit).',
    schema: ScheduleViewSchema,
    without: ['task'],
  },
  { name: 'ProposalView', about: 'From `fleet.proposal`.', schema: ProposalViewSchema },
  { name: 'ProposalPage', about: 'From `fleet.proposals`.', schema: ProposalsPageSchema },
  { name: 'AgentView', about: 'From `fleet.agent` and `fleet.agents`.', schema: AgentViewSchema },
  { name: 'StatusView', about: 'From `fleet.status`.', schema: StatusViewSchema },
  {
    name: 'FleetMetrics',
    about: 'From `fleet.metrics`. Its counts of tasks and proposals cover those that are still retained.',
  },
  {
    name: 'ElectionReport',
    about:
      'From `fleet.election`. It has `hasLeader`, `leader`, `term` and `sinceMs` of a [StatusView](#statusview), the fields of its `election`, and:',
  },
  { name: 'TermView', about: '', schema: TermViewSchema },
  { name: 'LimitView', about: 'From `fleet.limits`.', schema: LimitViewSchema },
  { name: 'SettingsView', about: 'From `fleet.settings`.', schema: SettingsViewSchema },
  { name: 'StorageView', about: 'From `fleet.storage`.', schema: StorageViewSchema },
  { name: 'Replayed', about: 'From `replayLedger`.' },
  { name: 'HistoryReport', about: 'From `verifyLedger` and `simulation.report`.' },
  { name: 'DeploymentHistory', about: 'From `readDeployments`.' },
  { name: 'Deployment', about: '' },
];
