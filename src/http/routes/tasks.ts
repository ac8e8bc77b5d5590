/** Routes to submit, list, get, explain, cancel, retry and delete tasks. */
import { lastTriesJsonSchema } from './bulk.ts';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { type TaskInput, withLargeValues } from '../../sdk/client.ts';
import { SubmitManySchema } from '../../wire/messages/submit.ts';
import type { RetryRequest } from '../../domain/tasks/retry-refusals.ts';
import { RetryPlanSchema, CancelSchema, RetrySchema } from '../../wire/messages/tasks.ts';
import { checkSubmitLength } from '../../domain/settings/submit-length.ts';
import { defaultSettings } from '../../domain/settings/settings.ts';
import { given } from '../../domain/base/fields.ts';
import { inTraceOf } from '../../wire/trace-context.ts';
import type { TaskView } from '../../wire/views/views.ts';
import type { TasksPage } from '../../wire/views/list-pages.ts';
import { checkMaySeeStatus, checkSubmitGrant, maySeeStatus } from '../access/submit-grants.ts';
import { mayRead } from '../access/write-only.ts';
import { taskFields } from '../access/task-views.ts';
import type { Backend } from '../backend.ts';
import { IDEMPOTENCY_HEADER } from '../requests/headers.ts';
import { answers, problems, ref, writing, written } from '../schemas/openapi.ts';
import { byId, pages, queries } from '../schemas/pages.ts';
import { inputHeaders } from '../schemas/header-schemas.ts';
import { fieldPath } from '../../wire/validation/naming.ts';
import { addItem, addView, reading } from '../requests/read-route.ts';
import { exactly, examples, shapes, someOf } from '../schemas/schemas.ts';
import { compileEither } from '../schemas/validation.ts';
import { keysOf, ownKey } from '../requests/writes.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { whenOf } from '../schemas/moment-query.ts';

const path = '/coordination/tasks';
const oneTask = { ...shapes.taskInput.schema, title: 'one task' };
const manyTasks = {
  title: 'several tasks, submitted atomically',
  ...exactly({
    tasks: { type: 'array', minItems: 1, items: shapes.taskInput.schema, description: 'at most 1,000' },
    to_each: { ...SubmitManySchema.properties.toEach },
  }),
  required: ['tasks'],
};
const changed = written('Task', 'task_id');
const cancelling = { ...changed, properties: { ...changed.properties, last_tries: lastTriesJsonSchema } };
const deleted = { ...changed, description: 'the id of the task, which is gone' };
const retried = {
  ...changed,
  properties: {
    ...changed.properties,
    plan: { ...(RetryPlanSchema as object) },
    warnings: {
      type: 'array',
      items: { type: 'string' },
      description: 'why the retry may not help; absent if there are none',
    },
  },
};
const created = {
  ...changed,
  required: ['as_of'],
  properties: {
    ...changed.properties,
    task_ids: {
      type: 'array',
      items: { type: 'string' },
      description: 'for several tasks, the only field: their ids in request order',
    },
  },
};

interface ById {
  readonly Params: { readonly task_id: string };
}

export function addSubmit(app: FastifyInstance, backend: Backend): void {
  const { writes, reads, queries, freshKey, largeBodies } = backend;
  app.post<{ Body: object }>(
    path,
    {
      config: { scope: 'operate', grant: 'submit' },
      ...largeBodies.route,
      validatorCompiler: compileEither({ field: 'tasks', without: oneTask, with: manyTasks }),
      schema: {
        operationId: 'createTask',
        tags: ['tasks'],
        summary: 'Submit a task, or many at once',
        description: `Responds once the task is committed. With \`${IDEMPOTENCY_HEADER}\`, a retry gets the first response until three days after the task has ended.`,
        headers: inputHeaders,
        body: { anyOf: [oneTask, manyTasks], examples: [examples.task, examples.batch] },
        response: {
          201: answers('created', created, { Location: 'URL of the task, if one was submitted' }),
          ...problems(409, 413, 415),
        },
      },
    },
    async (request, reply) => {
      const body = request.body as object;
      const inputs = 'tasks' in body ? (body.tasks as readonly object[]) : [body];
      // The leader applies a limit below the default.
      if (inputs.length > defaultSettings.submitTasksMax)
        checkSubmitLength(inputs.length, backend.queries.settings());
      const asked = inputs.map((task) => shapes.taskInput.inward(task) as TaskInput);
      const isToEach = 'to_each' in body && body.to_each === true;
      checkSubmitGrant(request, asked, isToEach);
      const tasks = asked.map((task) => inTraceOf(request.headers, withOwnKey(request, task)));
      const toEach = isToEach ? { toEach: true } : {};
      const message = { tasks, ...toEach, ...keysOf(request, freshKey, writes) };
      const exchange = { request, reply };
      const answer = await writes.write(exchange, 'submit', message, (field) =>
        fieldOf(field, 'tasks' in body),
      );
      const ids = 'ids' in answer ? answer.ids : [answer.id];
      void reply.code(201);
      if ('tasks' in body) return reads.answer(reply, { task_ids: ids });
      const id = ids[0] ?? '';
      void reply.header('Location', `${path}/${id}`);
      const task = await writtenTask(queries, id, { latest: false });
      // A name can lead to the task of another submitter.
      return reads.answer(
        reply,
        shapes.task.outward(task !== null && maySeeStatus(request, task) ? task : { id }),
      );
    },
  );
}

function withOwnKey(request: FastifyRequest, task: TaskInput): TaskInput {
  const { idempotencyKey: key } = task;
  return key === undefined ? task : { ...task, idempotencyKey: ownKey(request, key) };
}

/** Maps a wire field path to the request's. The wire always has a list of tasks, even for a single one. */
function fieldOf(field: string, isMany: boolean): string {
  const [, index = '', ...rest] = field.split('.');
  const name = fieldPath(shapes.taskInput, rest.join('.'));
  return isMany ? `tasks.${index}.${name}` : name;
}

export function addTasks(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, path, {
    operationId: 'listTasks',
    tags: ['tasks'],
    summary: 'List tasks',
    querystring: queries.tasks,
    gives: answers('a page of tasks', pages.tasks),
    look: 'tasks',
    bodyOf: pageBody,
  });
}

export function addTask(app: FastifyInstance, { reads, queries: fleet, values, largeBodies }: Backend): void {
  const schema = {
    operationId: 'getTask',
    tags: ['tasks'],
    summary: 'Get a task with its attempts',
    description: `A task token gets only these fields: ${taskFields.join(', ')}. A token that has only a \`submit\` list gets the id and status of its own tasks.`,
    params: byId('task_id'),
    querystring: queries.task,
    gives: answers('the task or, if it was continued, its latest successor', ref('Task')),
  };
  app.get<ById & { Querystring: { readonly exact?: boolean; readonly previews?: boolean } }>(
    `${path}/:task_id`,
    {
      ...reading(reads, schema),
      config: { grant: 'submit', taskToken: { query: ['exact'], shows: taskFields } },
    },
    (request, reply) => {
      const { task_id: id } = request.params;
      const isPast = whenOf(request.query) !== null;
      if (isPast) checkMaySeeStatus(request, null);
      // The value stream has no past.
      const isWhole =
        request.query.previews !== true && !isPast && (mayRead(request) || request.taskToken !== null);
      const bodyOf = (found: TaskView | null): object | Promise<object> => {
        checkMaySeeStatus(request, found);
        if (found === null) throw new ConclaveError('NOT_FOUND', fleet.missingTask(id));
        const { payloadPreview: _, ...withoutPayload } = found;
        // A task token does not see the payload, so a large one is not fetched.
        const task: TaskView = request.taskToken === null ? found : withoutPayload;
        const bytes = (task.payloadPreview?.bytes ?? 0) + (task.resultPreview?.bytes ?? 0);
        if (!isWhole || bytes === 0) return shapes.task.outward(task);
        largeBodies.take(reply, bytes);
        return withLargeValues(values, task).then((whole) => shapes.task.outward(whole));
      };
      const look = request.query.exact === true ? 'task' : 'latestTask';
      return reads.show({ request, reply }, { look, asked: id, bodyOf });
    },
  );
}

export function addExplanation(app: FastifyInstance, { reads, queries: fleet }: Backend): void {
  addItem(app, reads, `${path}/:task_id/explanation`, {
    operationId: 'explainTask',
    tags: ['tasks'],
    summary: 'Explain the status of a task',
    description:
      'For a waiting task, lists what prevents each agent from taking it, and the remedy. For a suspended one, follows its children to the one that causes the wait.',
    gives: answers('the explanation', ref('Explanation')),
    look: 'explanation',
    missing: (id) => fleet.missingTask(id),
  });
}

function pageBody({
  tasks,
  total,
  next,
  byStatus,
  byType,
  archivedRuns,
  unindexed,
  groups,
  unlisted,
}: TasksPage): object {
  const items = tasks.map((task) => shapes.task.outward(task));
  return {
    items,
    total,
    next_cursor: next,
    ...given({ unindexed, groups, unlisted }),
    statistics: { by_status: byStatus, by_type: byType, ...given({ archived_runs: archivedRuns }) },
  };
}

export function addCancel(app: FastifyInstance, { writes, reads, queries, freshKey }: Backend): void {
  app.delete<ById & { Querystring: { readonly force?: boolean; readonly cleanup?: boolean } }>(
    `${path}/:task_id`,
    writing('operate', {
      operationId: 'cancelTask',
      tags: ['tasks'],
      summary: 'Cancel a task',
      description:
        'A workflow that has begun runs its cleanup first, even if it has failed. Any other task ends at once, or when its handler has stopped. If a task stays failed, only its open descendants are cancelled.',
      params: byId('task_id'),
      querystring: someOf({
        force: { ...CancelSchema.properties.force },
        cleanup: { ...CancelSchema.properties.cleanup },
      }),
      response: {
        200: answers('cancelled', changed),
        202: answers('being cancelled', cancelling),
        ...problems(404, 409),
      },
    }),
    async (request, reply) => {
      const { task_id: id } = request.params;
      const force = request.query.force === true && { force: true };
      const { status, lastTries } = await writes.write({ request, reply }, 'cancel', {
        id,
        ...force,
        ...(request.query.cleanup === true && { cleanup: true }),
        key: freshKey(),
      });
      const task = await writtenTask(queries, id, { latest: true });
      void reply.code((task?.status ?? status) === 'cancelled' ? 200 : 202);
      return reads.answer(reply, {
        ...shapes.task.outward(task ?? { id }),
        ...given({ last_tries: lastTries }),
      });
    },
  );
}

export function addDelete(app: FastifyInstance, { writes, reads, freshKey }: Backend): void {
  app.post<ById & { Querystring: { readonly force?: boolean } }>(
    `${path}/:task_id/delete`,
    writing('operate', {
      operationId: 'deleteTask',
      tags: ['tasks'],
      summary: 'Delete an ended task',
      description:
        'Deletes the task at once, together with its predecessors. For a machine, it also deletes the ended tasks of its XState actors. Other children stay. The data leaves the streams within `ledgerKeptMs` plus a day.',
      params: byId('task_id'),
      querystring: someOf({
        force: { type: 'boolean', description: 'a failed actor needs it, and loses its state' },
      }),
      response: { 200: answers('deleted', deleted), ...problems(404, 409) },
    }),
    async (request, reply) => {
      const { task_id: id } = request.params;
      const force = request.query.force === true && { force: true };
      await writes.write({ request, reply }, 'delete', { id, delete: true, ...force, key: freshKey() });
      return reads.answer(reply, { task_id: id });
    },
  );
}

export function addRetry(app: FastifyInstance, { writes, reads, queries, freshKey }: Backend): void {
  const { fresh, from, only, skip, call, askAgain, now, finish, dryRun } = RetrySchema.properties;
  const body = {
    type: ['object', 'null'],
    properties: {
      fresh,
      from,
      only,
      skip,
      call,
      ask_again: askAgain,
      despite_hook: RetrySchema.properties.despiteHook,
      now,
      finish,
      dry_run: dryRun,
    },
    additionalProperties: false,
    examples: [{ fresh: true }],
  };
  app.post<
    ById & {
      Body:
        | (RetryRequest & { ask_again?: boolean; despite_hook?: boolean; dry_run?: boolean })
        | null
        | undefined;
    }
  >(
    `${path}/:task_id/retry`,
    writing('operate', {
      operationId: 'retryTask',
      tags: ['tasks'],
      summary: "Retry a failed task, or a suspended one from a step, or drop an actor's call",
      params: byId('task_id'),
      body,
      response: {
        200: answers('queued again, or unchanged after a dry run', retried),
        ...problems(404, 409),
      },
    }),
    async (request, reply) => {
      const { task_id: id } = request.params;
      const asked = request.body ?? {};
      const how = given({
        fresh: asked.fresh,
        from: asked.from,
        only: asked.only,
        skip: asked.skip,
        call: asked.call,
        askAgain: asked.ask_again,
        despiteHook: asked.despite_hook,
        now: asked.now,
        finish: asked.finish,
        dryRun: asked.dry_run,
      });
      const { warnings, plan } = await writes
        .write({ request, reply }, 'retry', {
          id,
          ...how,
          key: freshKey(),
        })
        .catch((error: unknown) => {
          const isHidden = request.identity?.scopes.includes('read') === false;
          throw isHidden ? withoutStepNames(error) : error;
        });
      const task = shapes.task.outward((await writtenTask(queries, id, { latest: true })) ?? { id });
      return reads.answer(reply, { ...task, ...given({ warnings, plan }) });
    },
  );
}

/** The leader explains why it refuses a retry with the names of steps. The code and the field stay. */
function withoutStepNames(error: unknown): unknown {
  if (!(error instanceof ConclaveError)) return error;
  const hint = 'a token that also has the scope read is told why';
  if (error.code === 'CONFLICT')
    return new ConclaveError('CONFLICT', `the task cannot be retried in this way; ${hint}`);
  const wrong = error.fields.find(({ field }) => field === 'from' || field === 'only' || field === 'call');
  return wrong === undefined
    ? error
    : invalidField(wrong.field, `does not fit the task or the other options; ${hint}`);
}

/** Null if the archive cannot be read for it: the write is committed, and an error would invite a second one. */
function writtenTask(
  queries: Backend['queries'],
  id: string,
  options: { readonly latest: boolean },
): Promise<TaskView | null> {
  return queries.cold
    .completed(() => queries.task(id, undefined, options))
    .catch((error: unknown) => {
      if (error instanceof ConclaveError && error.isRetryable) return null;
      throw error;
    });
}
