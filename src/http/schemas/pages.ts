/** Query and page schemas of the list routes, derived from the wire's schemas. */
import { ARCHIVED_HELP, FILTER_TEXT_MAX, SORT_HELP } from '../../domain/tasks/filters.ts';
import { proposalStatuses } from '../../domain/base/statuses.ts';
import { FailuresSchema } from '../../wire/views/failures.ts';
import { TypesSchema } from '../../wire/views/task-types.ts';
import { Id, TypeName } from '../../wire/messages/fields.ts';
import { AgentsSchema } from '../../wire/messages/members.ts';
import { ProposalsSchema } from '../../wire/messages/votes.ts';
import { TasksSchema } from '../../wire/messages/tasks.ts';
import { Closed } from '../../wire/views/views.ts';
import { AgentsPageSchema, ProposalsPageSchema, TasksPageSchema } from '../../wire/views/list-pages.ts';
import { atParameter, timeParameter } from './moment-query.ts';
import { shapeOf, type Difference, type JsonSchema } from '../../wire/validation/naming.ts';
import { ref } from './openapi.ts';
import { asOf, exactly, says, someOf, taskFilterDescriptions } from './schemas.ts';
import { warningsJsonSchema } from '../../wire/views/warnings.ts';
import { WorkflowSchema } from '../../wire/messages/send.ts';
import { SchedulesPageSchema, SchedulesSchema } from '../../wire/messages/schedules.ts';
import { Type } from '../../wire/validation/schema.ts';
import { HISTORY_PAGE_DEFAULT, InstanceHistoryQuerySchema } from '../../wire/messages/instance-history.ts';
import { TypeSummaryQuerySchema } from '../../wire/views/type-summary.ts';

const consistent: JsonSchema = {
  type: 'boolean',
  description:
    'checks with the leader first, so the response includes everything committed before the request',
};

const moment = {
  at: atParameter,
  time: timeParameter('the fleet as it was at this time'),
};

const paging = {
  skip: says('number of items to skip; default 0'),
  limit: says('page size; default 50'),
  cursor: says('next_cursor of the previous page; use the same filter'),
  order: says('sort order; default oldest'),
};

/** A query string has no numbers, so a time is always parsed as text. */
const timeText = { type: 'string', minLength: 1, maxLength: FILTER_TEXT_MAX };
const taskFilters = {
  ...taskFilterDescriptions,
  where: says(`${taskFilterDescriptions.where.description}; as JSON`),
  since: { ...taskFilterDescriptions.since, schema: timeText },
  until: { ...taskFilterDescriptions.until, schema: timeText },
  enteredBefore: { ...taskFilterDescriptions.enteredBefore, schema: timeText },
};

export const queries = {
  /** The query of a request for a single item. */
  one: queryOf(someOf({}), {}),
  /** The same for an item that has no past. */
  now: someOf({ consistent }),
  task: queryOf(Closed({ exact: Type.Optional(Type.Boolean()), previews: Type.Optional(Type.Boolean()) }), {
    previews: says('do not fetch a large payload or result, which is then null beside its preview'),
    exact: says('the task with this id, even if it was continued; default: its latest successor'),
  }),
  tasks: queryByTaskType(TasksSchema, {
    ...taskFilters,
    status: says('tasks with this status; open: all that have not ended'),
    sort: says(SORT_HELP),
    count: says('list no task, and count the matches exactly; not with search, error, sort or archived'),
    by: says('with count: also count the tasks with each value of this indexed field'),
    archived: says(
      `${ARCHIVED_HELP}; not with sort, at or time; needs a leader, and a page before the last may be short or empty`,
    ),
    ...paging,
  }),
  failures: queryByTaskType(FailuresSchema, {
    ...taskFilters,
    limit: says('maximum number of groups; default 50'),
  }),
  types: queryByTaskType(Closed({ ...TypesSchema.properties, schemas: Type.Optional(Type.Boolean()) }), {
    schemas: says('false leaves out the schemas; default true'),
    type: says('only this task type'),
    windowMs: says('how far to look back, in milliseconds; default 5 minutes'),
    limit: says('maximum number of types; default 50'),
  }),
  type: queryOf(Closed({ onVersion: TypeSummaryQuerySchema.properties.onVersion }), {
    onVersion: says('only the steps of the tasks that have this version'),
  }),
  proposals: queryOf(
    Closed({
      ...ProposalsSchema.properties,
      status: Type.Optional(Type.Enum([...proposalStatuses, 'decided'])),
      inbox: Type.Optional(Type.Boolean()),
      task: Type.Optional(Id),
      like: Type.Optional(Id),
    }),
    {
      status: says('proposals with this status; decided is any but open'),
      inbox: says('the open proposals by deadline, first those that await the caller'),
      task: says('the approvals and asks of the task with this id, of its successors and of its descendants'),
      like: says(
        'the votes before the proposal with this id on the same type of task; unless they approve a task, also of the same type',
      ),
      ...paging,
    },
  ),
  overview: queryOf(
    Closed({ about: Type.Optional(Type.String({ minLength: 1, maxLength: FILTER_TEXT_MAX })) }),
    {
      about: says(
        'only the reasons and attention that name this agent, type, schedule, task id or proposal id',
      ),
    },
  ),
  drainForecast: queryOf(
    Closed({ agents: Type.String({ pattern: '^[A-Za-z0-9_-]+(,[A-Za-z0-9_-]+)*$', examples: ['agent_1'] }) }),
    {
      agents: says('ids of the agents, separated by commas'),
    },
  ),
  schedules: queryOf(SchedulesSchema, {
    name: says('only the schedule with this name, including its task'),
    ...paging,
  }),
  workflow: queryOf(WorkflowSchema, {
    id: { isHidden: true },
    type: { isHidden: true },
    name: { isHidden: true },
    value: says('only the saved value of this name'),
    message: says('only the unread message of this number'),
    saved: says('false leaves out the saved values'),
    details: says('adds the times of each child and vote, and where it stands'),
    limit: says('page size; default all'),
    cursor: { ...paging.cursor, schema: { type: 'string', pattern: '^[0-9]{1,9}$' } },
  }),
  history: queryOf(InstanceHistoryQuerySchema, {
    id: { isHidden: true },
    type: { isHidden: true },
    name: { isHidden: true },
    history: { isHidden: true },
    transitions: says('only the entries that changed the state or the index'),
    order: says('sort order; default newest'),
    limit: says(`page size; default ${HISTORY_PAGE_DEFAULT}`),
    cursor: {
      description: 'next_cursor of the previous page, or the number of the entry to continue behind',
      schema: { type: 'string', pattern: '^[0-9]{1,15}$' },
    },
  }),
  agents: queryOf(AgentsSchema, {
    state: says('agents in this state'),
    capability: says('agents with this capability'),
    text: says('agents with this text in their id, a capability or a label such as zone:lon'),
    full: says('agents that use all their slots; false: the others'),
    first: says(
      'sort order: troubled (agents that need attention first) or best (highest score first); default by id',
    ),
    ...paging,
  }),
};

const { total, next, byStatus, byType, archivedRuns, unindexed, groups, unlisted } =
  TasksPageSchema.properties;

const tasksPage = pageOf(
  ref('Task'),
  { total, next },
  { by_status: byStatus, by_type: byType },
  { archived_runs: archivedRuns },
);

export const pages = {
  tasks: { ...tasksPage, properties: { ...tasksPage.properties, unindexed, groups, unlisted } as never },
  proposals: pageOf(
    ref('Proposal'),
    ProposalsPageSchema.properties,
    {
      by_status: ProposalsPageSchema.properties.byStatus,
    },
    {
      awaiting_caller: {
        type: 'integer',
        minimum: 0,
        description: 'only in the inbox: how many await the caller',
      },
    },
  ),
  schedules: pageOf(ref('Schedule'), SchedulesPageSchema.properties, {}),
  agents: pageOf(ref('Agent'), AgentsPageSchema.properties, {}),
};

export const idParameter: JsonSchema = { type: 'string', minLength: 1, maxLength: 63, description: 'its id' };

export const typeParameter = { ...(TypeName as object), description: 'the task type', examples: ['scan'] };

/** The path parameters of a request for a single item. */
export function byId(field: string): JsonSchema {
  return exactly({ [field]: idParameter });
}

function queryOf(schema: object, descriptions: Readonly<Record<string, Difference>>): JsonSchema {
  const { schema: query } = shapeOf(schema, new Map([[schema, descriptions]]));
  return { ...query, properties: { ...query.properties, consistent, ...moment } };
}

/** The filter `type` is also accepted as `task_type`, which is its name in bodies. */
function queryByTaskType(schema: object, descriptions: Readonly<Record<string, Difference>>): JsonSchema {
  const query = queryOf(schema, descriptions);
  const alias = {
    ...query.properties?.['type'],
    description: 'the same as type; if both are given, they must be equal',
  };
  return { ...query, properties: { ...query.properties, task_type: alias } };
}

/** `statistics` cover all retained items, not only the page. */
function pageOf(
  item: JsonSchema,
  of: { readonly total: object; readonly next: object },
  statistics: Readonly<Record<string, object>>,
  optionalStatistics: Readonly<Record<string, object>> = {},
): JsonSchema {
  const names = Object.keys(statistics);
  const counted = {
    type: 'object',
    properties: { ...statistics, ...optionalStatistics },
    required: names,
    additionalProperties: false,
    description: 'counts of everything retained',
  };
  const properties: Record<string, object> = {
    items: { type: 'array', items: item, description: 'the page' },
    total: of.total,
    next_cursor: of.next,
    ...(names.length === 0 ? {} : { statistics: counted }),
    as_of: asOf,
  };
  const required = Object.keys(properties);
  return {
    type: 'object',
    properties: { ...properties, warnings: warningsJsonSchema },
    required,
    additionalProperties: false,
  };
}
