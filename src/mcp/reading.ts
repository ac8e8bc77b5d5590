/** The read-only tools. */
import { mapTaskFilters, taskFilterNames } from '../domain/tasks/filters.ts';
import { missingTaskText } from '../domain/tasks/missing-task.ts';
import { ConclaveError } from '../domain/base/errors.ts';
import { AgentsSchema } from '../wire/messages/members.ts';
import { ByIdSchema, NothingSchema } from '../wire/messages/fields.ts';
import { ProposalsSchema } from '../wire/messages/votes.ts';
import { TasksSchema } from '../wire/messages/tasks.ts';
import { Closed, type OutcomeView } from '../wire/views/views.ts';
import { TypesSchema } from '../wire/views/task-types.ts';
import { pick, toolOf, type Ask, type ToolContext } from './tool.ts';
import { shapes } from './views.ts';
import { unmatchedNames, warningsField, type NamedChoice } from '../wire/validation/unmatched-names.ts';
import { pageWithinBudget } from './budget.ts';
import { latestTask, outlineOf } from './workflows.ts';
import { receivedValue } from '../wire/encoding/json-text.ts';

/** Below the one-minute timeout that clients apply to a tool call. */
export const WAIT_MS = 50_000;
/** Duration of one long poll. Kept short because the leader may change. */
const ASK_MS = 1_500;
/** Limit on the agents in an explanation. Those closest to being able to take the task come first. */
const AGENTS_MAX = 10;
/** Default page size, small because every item costs the model tokens. */
const PAGE_ITEMS = 20;

const hints = { readOnlyHint: true };
const page = { cursor: '`next` from the previous page', limit: `page size; default ${PAGE_ITEMS}` };
const { limit, cursor, status } = TasksSchema.properties;

export const fleetStatus = toolOf({
  name: 'fleet_status',
  description: 'Fleet health with reasons, the leader, and task counts by status. Call this first.',
  hints,
  takes: NothingSchema,
  says: {},
  gives: shapes.status,
  run: ({ ask }) => ask('status', {}),
});

export const listAgents = toolOf({
  name: 'list_agents',
  description: 'Lists agents with their task types, capabilities and slots in use.',
  hints,
  takes: Closed({ ...pick(AgentsSchema.properties, 'state', 'capability', 'text'), cursor, limit }),
  says: {
    state: 'membership state',
    capability: 'only agents with this capability',
    text: 'substring of the id, a capability or a label',
    ...page,
  },
  gives: shapes.agents,
  run: async ({ ask }, { limit: most = PAGE_ITEMS, ...filter }) =>
    withWarnings(
      ask,
      filter,
      await pageWithinBudget(most, shapes.agents, (size) => ask('agents', { ...filter, limit: size })),
    ),
});

export const findTasks = toolOf({
  name: 'find_tasks',
  description: 'Lists matching tasks, newest first. Use explain_task for payloads and results.',
  hints,
  takes: Closed({
    status,
    ...pick(TasksSchema.properties, ...taskFilterNames, 'archived', 'count', 'by'),
    cursor,
    limit,
  }),
  says: {
    status: '`open`: all that have not ended',
    ...mapTaskFilters(({ help }) => help),
    archived: 'older ended runs instead; follow `next` past empty pages',
    count: 'only count the tasks, exactly',
    by: 'count by this indexed field of the type',
    ...page,
  },
  gives: shapes.tasks,
  run: async ({ ask }, { limit: most = PAGE_ITEMS, archived, count, ...filter }) =>
    withWarnings(
      ask,
      filter,
      await pageWithinBudget(most, shapes.tasks, (size) =>
        ask('tasks', {
          ...filter,
          ...(archived === true && { archived }),
          ...((count === true || filter.by !== undefined) && { count: true }),
          order: 'newest',
          limit: size,
        }),
      ),
    ),
});

export const listFailures = toolOf({
  name: 'list_failures',
  description: "Groups failed tasks, retried steps and actors' rejected calls by root cause.",
  hints,
  takes: Closed({ ...pick(TasksSchema.properties, 'type', 'name', 'since'), limit }),
  says: {
    type: 'task type',
    name: 'name of a task or actor',
    since: 'such as 1h',
    limit: `most groups, or actors of a single group; default ${PAGE_ITEMS}`,
  },
  gives: shapes.failures,
  run: async ({ ask }, { limit: most = PAGE_ITEMS, ...filter }) => {
    const found = await pageWithinBudget(most, shapes.failures, (size) =>
      ask('failures', { ...filter, limit: size }),
    );
    return found.groups.length === 0 && found.retrying === undefined
      ? withWarnings(ask, filter, found)
      : found;
  },
});

export const listTypes = toolOf({
  name: 'list_types',
  description: 'Lists task types with their kind, agents, default options, methods and JSON Schemas.',
  hints,
  takes: Closed(pick(TypesSchema.properties, 'type', 'limit')),
  says: { type: 'only this type', limit: 'most types; default 50' },
  gives: shapes.types,
  run: async ({ ask }, query) => withWarnings(ask, query, await ask('types', query)),
});

export const explainTask = toolOf({
  name: 'explain_task',
  description:
    'The status, payload, attempts and result of a task. For a waiting task, also the cause and remedy; for a workflow, its steps and children.',
  hints,
  takes: ByIdSchema,
  says: { id: 'task id' },
  gives: shapes.explained,
  run: async ({ ask }, { id }) => {
    const task = await latestTask(ask, id);
    const { text: why, agents, agentsTotal, blockers } = await ask('explain', { id: task.id });
    const outline = task.waiting === undefined ? {} : { workflow: await outlineOf(ask, task) };
    return { ...task, ...outline, why, blockers, agents: agents.slice(0, AGENTS_MAX), agentsTotal };
  },
});

export const waitForTask = toolOf({
  name: 'wait_for_task',
  description: `Waits until a task has ended, at most ${WAIT_MS / 1_000} seconds. Call it again if it has not ended.`,
  hints,
  takes: ByIdSchema,
  says: { id: 'task id' },
  gives: shapes.outcome,
  run: (toolContext, { id }, signal) => outcomeOf(toolContext, id, signal),
});

export const listProposals = toolOf({
  name: 'list_proposals',
  description:
    'Lists proposals with their ballots, newest first. If `task` is set, `data` holds the type, target and payload of the task to approve, and `proposer` is its submitter.',
  hints,
  takes: Closed({ status: ProposalsSchema.properties.status, cursor, limit }),
  says: { status: '`open`: still accepting ballots', ...page },
  gives: shapes.proposals,
  run: ({ ask }, { limit: most = PAGE_ITEMS, ...filter }) =>
    pageWithinBudget(most, shapes.proposals, (size) =>
      ask('proposals', { ...filter, order: 'newest', limit: size }),
    ),
});

async function withWarnings(
  ask: Ask,
  filter: NamedChoice,
  found: { readonly total: number | null },
): Promise<object> {
  if (found.total !== 0) return found;
  const warnings = await unmatchedNames(filter, {
    tasks: (query) => ask('tasks', query),
    agents: (query) => ask('agents', query),
  });
  return { ...found, ...warningsField(warnings) };
}

/** The task's outcome, or its current status if the wait times out or is aborted. */
async function outcomeOf({ ask }: ToolContext, id: string, signal: AbortSignal): Promise<OutcomeView> {
  const deadline = performance.now() + WAIT_MS;
  for (;;) {
    const isOver = signal.aborted || performance.now() >= deadline;
    const { outcomes, dropped } = await ask('outcomes', { ids: [id], ...(isOver ? {} : { waitMs: ASK_MS }) });
    const [outcome] = outcomes;
    if (outcome === null)
      throw new ConclaveError('NOT_FOUND', missingTaskText(id, dropped?.includes(id) === true));
    // The leader sends results to Conclave's own processes as JSON text, their stored form.
    if (outcome !== undefined)
      return 'result' in outcome ? { ...outcome, result: receivedValue(outcome.result) } : outcome;
  }
}
