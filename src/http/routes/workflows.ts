/** Routes for tasks that wait: sending one a message, waiting for a statechart to take it, and reading what it keeps. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { explainOlderPoll } from '../../compat/older-leader.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { fieldPath } from '../../wire/validation/naming.ts';
import {
  SendSchema,
  type SendMessage,
  type WorkflowQuery,
  type WorkflowView,
  type ReceiptView,
  asksForOneValue,
} from '../../wire/messages/send.ts';
import { inTraceOf } from '../../wire/trace-context.ts';
import { untilTaken, largeBytesIn, withLargeItems } from '../../sdk/client.ts';
import { instanceView } from '../../wire/messages/instances.ts';
import { permittedMessage, type MessageRequest } from '../access/task-access.ts';
import { receiptFields, snapshotFields } from '../access/task-views.ts';
import type { Backend } from '../backend.ts';
import { IDEMPOTENCY_HEADER, SEQUENCE_HEADER } from '../requests/headers.ts';
import { SNAPSHOT_WAIT_MS, SNAPSHOT_WAIT_MS_MAX } from '../requests/limits.ts';
import { reading } from '../requests/read-route.ts';
import { keysOf, type Exchange } from '../requests/writes.ts';
import { inputHeaders } from '../schemas/header-schemas.ts';
import { answers, problems, ref, writing } from '../schemas/openapi.ts';
import { byId, queries } from '../schemas/pages.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';
import { whenOf } from '../schemas/moment-query.ts';

const path = '/coordination/tasks/:task_id';
const tags = ['tasks'];
const params = byId('task_id');
const receipt = exactly({ ...shapes.receipt.schema.properties, as_of: asOf });

interface ById {
  readonly Params: { readonly task_id: string };
}

interface ToId extends ById {
  readonly Body: { readonly message: unknown; readonly min_version?: number };
}

interface Waiting {
  readonly Querystring: { readonly timeout_ms?: number };
}

const idBody = {
  ...exactly({
    message: { description: 'any JSON; a statechart takes an object with a `type` as its event' },
    min_version: SendSchema.properties.minVersion,
  }),
  required: ['message'],
  examples: [{ message: { type: 'alarm' } }],
};
/** The name is in the body, since it may be any text. */
const nameBody = {
  ...shapes.namedMessage.schema,
  required: ['task_type', 'name', 'message'],
  examples: [
    { task_type: 'triage', name: 'host-7', message: { type: 'alarm' }, or_start: { payload: 'host-7' } },
  ],
};
const repeats = `With \`${IDEMPOTENCY_HEADER}\`, a retry stores nothing.`;
const sending = {
  taskToken: { shows: receiptFields },
  tags,
  description: `Responds once the message is stored. ${repeats}`,
  headers: inputHeaders,
  response: { 201: answers('stored', receipt), ...problems(404, 409) },
};
const requesting = {
  showsState: true as const,
  taskToken: { query: ['timeout_ms'], shows: [...receiptFields, ...snapshotFields] },
  tags,
  description: `Responds with the first stored snapshot that includes the event. The token also needs the scope \`read\`. ${repeats}`,
  headers: inputHeaders,
  querystring: someOf({
    timeout_ms: {
      type: 'integer',
      minimum: 1,
      maximum: SNAPSHOT_WAIT_MS_MAX,
      description: `how long to wait for the snapshot; default ${SNAPSHOT_WAIT_MS}`,
    },
  }),
  response: {
    200: answers('the snapshot', ref('Instance')),
    202: answers('the event is stored, but the instance has not taken it in time', receipt),
    ...problems(404, 409),
  },
};

export function addSend(app: FastifyInstance, backend: Backend): void {
  const one = {
    operationId: 'sendMessage',
    summary: 'Send a message to a task, or an event to an instance of a statechart',
  };
  app.post<ToId>(
    `${path}/messages`,
    { ...writing('operate', { ...sending, ...one, params, body: idBody }), ...backend.largeBodies.route },
    async (request, reply) =>
      stored(backend, reply.code(201), await store(backend, { request, reply }, toId(request))),
  );
  const named = {
    operationId: 'sendMessageByName',
    summary: 'Send a message to the task that has a name, or start that task',
  };
  app.post(
    '/coordination/tasks/messages',
    { ...writing('operate', { ...sending, ...named, body: nameBody }), ...backend.largeBodies.route },
    async (request, reply) =>
      stored(backend, reply.code(201), await store(backend, { request, reply }, toName(request))),
  );
}

export function addRequests(app: FastifyInstance, backend: Backend): void {
  const one = {
    operationId: 'requestSnapshot',
    summary: 'Send an event to an instance of a statechart, and get its next snapshot',
  };
  app.post<ToId & Waiting>(
    `${path}/requests`,
    { ...writing('operate', { ...requesting, ...one, params, body: idBody }), ...backend.largeBodies.route },
    (request, reply) => requestSnapshot(backend, { request, reply }, toId(request), request.query.timeout_ms),
  );
  const named = {
    operationId: 'requestSnapshotByName',
    summary: 'Send an event to the instance that has a name, or start it, and get its next snapshot',
  };
  app.post<Waiting>(
    '/coordination/tasks/requests',
    { ...writing('operate', { ...requesting, ...named, body: nameBody }), ...backend.largeBodies.route },
    (request, reply) =>
      requestSnapshot(backend, { request, reply }, toName(request), request.query.timeout_ms),
  );
}

function toId({ params: { task_id: id }, body }: FastifyRequest<ToId>): MessageRequest {
  return { id, message: body.message, minVersion: body.min_version };
}

function toName({ body, headers }: FastifyRequest): MessageRequest {
  const message = shapes.namedMessage.inward(body) as SendMessage;
  return { ...message, ...(message.orStart && { orStart: inTraceOf(headers, message.orStart) }) };
}

async function store(
  { writes, freshKey }: Backend,
  exchange: Exchange,
  outgoing: MessageRequest,
): Promise<ReceiptView> {
  const body = {
    ...permittedMessage(exchange.request, outgoing),
    ...keysOf(exchange.request, freshKey, writes),
  };
  try {
    return (await writes.write(exchange, 'send', body, (field) =>
      fieldPath(shapes.namedMessage, field),
    )) as ReceiptView;
  } catch (error) {
    if (!(error instanceof ConclaveError) || error.code !== 'NOT_FOUND') throw explainOlderPoll(error);
    throw new ConclaveError(error.code, error.message.replace('with orStart', 'with or_start'));
  }
}

function stored({ reads }: Backend, reply: FastifyReply, answer: ReceiptView): object {
  return reads.answer(reply, shapes.receipt.outward(answer));
}

async function requestSnapshot(
  backend: Backend,
  { request, reply }: Exchange,
  outgoing: MessageRequest,
  timeoutMs = SNAPSHOT_WAIT_MS,
): Promise<object> {
  const { instanceConnection, shutdown, reads } = backend;
  const stop = new AbortController();
  const giveUp = (): void => stop.abort();
  const timer = instanceConnection.clock.setTimeout(giveUp, timeoutMs);
  const closing = shutdown.onBegin(giveUp);
  reply.raw.once('close', giveUp);
  if (shutdown.hasBegun) giveUp();
  try {
    const answer = await store(backend, { request, reply }, { ...outgoing, isFollowed: true });
    const snapshot = await untilTaken(instanceConnection, answer, stop.signal).catch((error: unknown) => {
      if (error === stop.signal.reason) return null;
      throw error;
    });
    const view = snapshot === null ? null : instanceView(snapshot);
    if (view === null) return stored(backend, reply.code(202), answer);
    return reads.answer(reply.header(SEQUENCE_HEADER, String(view.sequence)), shapes.instance.outward(view));
  } finally {
    instanceConnection.clock.clearTimeout(timer);
    closing.close();
  }
}

export function addWorkflow(
  app: FastifyInstance,
  { reads, queries: fleet, values, largeBodies }: Backend,
): void {
  const schema = {
    operationId: 'getWorkflow',
    tags,
    summary: "Get a task's saved values, unread messages and children",
    params,
    querystring: queries.workflow,
    gives: answers('a page of them', ref('Workflow')),
  };
  app.get<ById & { Querystring: WorkflowQuery }>(
    `${path}/workflow`,
    reading(reads, schema),
    (request, reply) => {
      const { task_id: id } = request.params;
      // The value stream has no past.
      const isWhole = asksForOneValue(request.query) && whenOf(request.query) === null;
      const bodyOf = (view: WorkflowView | null): object | Promise<object> => {
        if (view === null) throw new ConclaveError('NOT_FOUND', fleet.missingTask(id));
        const bytes = isWhole ? largeBytesIn(view) : 0;
        if (bytes === 0) return shapes.workflow.outward(view);
        largeBodies.take(reply, bytes);
        return withLargeItems(values, view).then((whole) => shapes.workflow.outward(whole));
      };
      return reads.show({ request, reply }, { look: 'workflow', asked: { ...request.query, id }, bodyOf });
    },
  );
}
