/** The views shown to a model: subsets of the wire's views, without fields that would only waste its context. */
import { shapeOf, type Difference, type Differences, type Shape } from '../wire/validation/naming.ts';
import { BlockerSchema, ExplanationViewSchema } from '../wire/views/explanation.ts';
import { Type } from '../wire/validation/schema.ts';
import {
  AgentViewSchema,
  AttemptViewSchema,
  closed,
  described,
  OutcomeViewSchema,
  ProgressViewSchema,
  RunningStepsSchema,
  ProposalViewSchema,
  StatusViewSchema,
  TaskViewSchema,
} from '../wire/views/views.ts';
import { FailureGroupSchema, FailuresViewSchema, RejectedActorSchema } from '../wire/views/failures.ts';
import { TasksPageSchema } from '../wire/views/list-pages.ts';
import { TypeViewSchema } from '../wire/views/task-types.ts';
import { pick } from './tool.ts';
import { isUntrusted, untrusted } from './untrusted.ts';
import { mapTaskOptions, optionNamesFor } from '../domain/tasks/option-fields.ts';
import { isStoredOption, viewNameOf } from '../domain/tasks/stored-options.ts';
import { WarningsSchema } from '../wire/views/warnings.ts';
import { WorkflowViewSchema } from '../wire/messages/send.ts';
import { undoStates } from '../domain/workflows/undo-states.ts';
import { stepStates } from '../domain/workflows/workflow-outline.ts';

const status = StatusViewSchema.properties;
const task = TaskViewSchema.properties;
const proposal = ProposalViewSchema.properties;
const explanation = ExplanationViewSchema.properties;
const { total, next } = TasksPageSchema.properties;
const page = { total: Type.Integer(described('number of matches')), next };

const warnings = Type.Optional(WarningsSchema);

const StatusSchema = Type.Object(
  pick(status, 'fleet', 'health', 'reasons', 'leader', 'term', 'agents', 'pauses', 'tasks', 'proposals'),
  closed,
);
const AgentSchema = Type.Object(
  pick(
    AgentViewSchema.properties,
    'id',
    'state',
    'isLeader',
    'capabilities',
    'handles',
    'slots',
    'running',
    'pools',
  ),
  closed,
);
const ListedTaskSchema = Type.Object(
  {
    ...pick(task, 'id', 'type', 'name', 'status', 'priority', 'target'),
    ...pick(
      task,
      'agent',
      'attempt',
      'proposal',
      'submittedAt',
      'endedAt',
      'diverged',
      'unfinished',
      'index',
    ),
  },
  closed,
);
const storedOptions = optionNamesFor('mcp').filter(isStoredOption);
/** Free text in an option was written by the submitter. */
const isText = mapTaskOptions(({ value }) => value.kind === 'text' || value.kind === 'tags');
const textOptions = storedOptions.filter((name) => isText[name]).map(viewNameOf);
const StepSchema = Type.Object(
  {
    name: Type.String(),
    kind: Type.String(),
    isWait: Type.Boolean(),
    undo: Type.Optional(Type.Enum([...undoStates])),
    state: Type.Enum([...stepStates]),
    startedAt: Type.Number(),
    tookMs: Type.Union([Type.Number(), Type.Null()]),
    summary: Type.String(),
  },
  closed,
);
const ChildSchema = Type.Object(
  {
    ...pick(WorkflowViewSchema.properties.children.items.properties, 'key', 'kind', 'id', 'type', 'status'),
    ...pick(task, 'name'),
  },
  closed,
);
const workflowFields = {
  states: Type.Unknown(),
  steps: Type.Array(
    StepSchema,
    described('the latest steps; read_value with of=step returns a whole result'),
  ),
  stepsTotal: Type.Integer(),
  unread: Type.Unknown(),
  unreadTotal: Type.Integer(described('messages that it was sent and has not read')),
  children: Type.Array(
    ChildSchema,
    described('failed and open ones are chosen first; find_tasks with parent lists all'),
  ),
  childrenByStatus: Type.Unknown(
    described('counts of the open children and votes, and the latest that ended'),
  ),
};
const WorkflowSchema = Type.Optional(Type.Object(workflowFields, closed));
const ExplainedSchema = Type.Object(
  {
    ...ListedTaskSchema.properties,
    ...pick(task, ...storedOptions.map(viewNameOf)),
    why: explanation.text,
    ...pick(explanation, 'blockers'),
    ...pick(task, 'submitter', 'parent', 'messageFor', 'predecessor', 'inheritedTags'),
    workflow: WorkflowSchema,
    ...pick(
      task,
      'payload',
      'payloadPreview',
      'result',
      'resultPreview',
      'error',
      'progress',
      'runningSteps',
      'attempts',
      'retryAdvice',
      'incomplete',
      'isShortened',
    ),
    ...pick(explanation, 'agents', 'agentsTotal'),
  },
  closed,
);
const ProposalSchema = Type.Object(
  {
    ...pick(proposal, 'id', 'type', 'description', 'data', 'proposer', 'submitter', 'sender'),
    ...pick(proposal, 'status', 'task', 'deadlineAt', 'tally', 'ballots', 'people', 'isShortened'),
    ...pick(proposal, 'panel', 'choice'),
  },
  closed,
);

const group = FailureGroupSchema.properties;
const ExampleSchema = Type.Object(pick(task, 'id', 'name'), closed);
const GroupSchema = Type.Object(
  {
    ...pick(group, 'cause', 'type', 'rootCause', 'count', 'firstAt', 'lastAt', 'rejected'),
    example: ExampleSchema,
  },
  closed,
);
const FailuresSchema = Type.Object(
  {
    groups: Type.Array(GroupSchema),
    retrying: Type.Optional(
      Type.Array(GroupSchema, { description: 'open tasks whose work is being retried' }),
    ),
    ...pick(FailuresViewSchema.properties, 'total', 'rejected', 'unlisted', 'isComplete'),
    warnings,
  },
  closed,
);

const type = TypeViewSchema.properties;
const TypeSchema = Type.Object(
  {
    ...pick(type, 'type', 'kind', 'versions', 'agents', 'agentCount', 'open', 'defaults'),
    ...pick(
      type,
      'hasApproval',
      'hasFailureHook',
      'cleanupMs',
      'methods',
      'index',
      'schemas',
      'areSchemasLeftOut',
    ),
  },
  closed,
);
/** The options have the names under which `submit_task` takes them. */
const defaults = shapeOf(type.defaults, new Map());

const untrustedFields = (...names: readonly string[]): Readonly<Record<string, Difference>> =>
  Object.fromEntries(names.map((name) => [name, isUntrusted]));
const ballots = untrustedFields('reason', 'choice');

const differences: Differences = new Map<object, Readonly<Record<string, Difference>>>([
  [StatusSchema, untrustedFields('reasons')],
  [status.pauses.items, untrustedFields('reason')],
  [ListedTaskSchema, untrustedFields('name', 'target', 'diverged', 'index')],
  [
    ExplainedSchema,
    untrustedFields(
      'retryAdvice',
      'index',
      'diverged',
      'target',
      'why',
      'payload',
      'result',
      'error',
      'inheritedTags',
      ...textOptions,
    ),
  ],
  [WorkflowSchema, untrustedFields('states', 'unread')],
  [StepSchema, untrustedFields('name', 'kind', 'summary')],
  [ChildSchema, untrustedFields('key', 'name')],
  [BlockerSchema, untrustedFields('name', 'key', 'text', 'call')],
  [task.payloadPreview, untrustedFields('text')],
  [task.resultPreview, untrustedFields('text')],
  [ProgressViewSchema, untrustedFields('note')],
  [RunningStepsSchema, untrustedFields('names')],
  [AttemptViewSchema, untrustedFields('error', 'blame')],
  [OutcomeViewSchema, untrustedFields('result', 'error')],
  [
    TypeSchema,
    {
      ...untrustedFields('methods', 'index', 'schemas'),
      defaults: { ...isUntrusted, outward: (value) => untrusted(defaults.outward(value)) },
    },
  ],
  [GroupSchema, untrustedFields('rootCause')],
  [group.rejected, untrustedFields('reminder')],
  [RejectedActorSchema, untrustedFields('name', 'reminder')],
  [ExampleSchema, untrustedFields('name')],
  [ProposalSchema, untrustedFields('description', 'data', 'choice')],
  [proposal.panel, untrustedFields('choices')],
  [proposal.panel.properties.seats.items, untrustedFields('choice', 'error')],
  [proposal.ballots.items, ballots],
  [proposal.people.anyOf[0].properties.ballots.items, ballots],
]);

const shape = (schema: object): Shape => shapeOf(schema, differences);

export const shapes = {
  status: shape(StatusSchema),
  agents: shape(Type.Object({ agents: Type.Array(AgentSchema), ...page, warnings }, closed)),
  tasks: shape(
    Type.Object(
      {
        tasks: Type.Array(ListedTaskSchema),
        total,
        next,
        ...pick(TasksPageSchema.properties, 'archivedRuns', 'unindexed', 'groups'),
        warnings,
      },
      closed,
    ),
  ),
  failures: shape(FailuresSchema),
  types: shape(Type.Object({ types: Type.Array(TypeSchema), total: page.total, warnings }, closed)),
  explained: shape(ExplainedSchema),
  outcome: shape(OutcomeViewSchema),
  proposals: shape(Type.Object({ proposals: Type.Array(ProposalSchema), ...page }, closed)),
};
