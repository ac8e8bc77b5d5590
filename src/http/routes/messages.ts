/** Routes that send something to a task: a message, a request that has an answer, or a call to an actor. Each takes an id or a name. */
import type { FastifyInstance, FastifyRequest, FastifySchema } from 'fastify';
import { callerText } from '../../wire/messages/callers.ts';
import { actorStart, messageOfCall } from '../../wire/messages/calls.ts';
import { SendSchema, type SendMessage } from '../../wire/messages/send.ts';
import { carriedFields, Label } from '../../wire/messages/workflows.ts';
import { inTraceOf, traceContextIn } from '../../wire/trace-context.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { checkMessageGrant } from '../access/message-grants.ts';
import { permittedMessage, type MessageRequest } from '../access/task-access.ts';
import { receiptFields, snapshotFields } from '../access/task-views.ts';
import { mayRead } from '../access/write-only.ts';
import type { Backend } from '../backend.ts';
import { IDEMPOTENCY_HEADER } from '../requests/headers.ts';
import { ANSWER_WAIT_MS, ANSWER_WAIT_MS_MAX } from '../requests/limits.ts';
import { sendBatch } from '../requests/batches.ts';
import { batchItems, batchResults } from '../schemas/batch-schemas.ts';
import { compileEither } from '../schemas/validation.ts';
import { sendMessage, sendRequest, withAnswerWait, type StoredSend } from '../requests/sending.ts';
import type { Exchange } from '../requests/writes.ts';
import { answers, problems, ref, writing } from '../schemas/openapi.ts';
import { byId } from '../schemas/pages.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';

type Fields = Readonly<Record<string, JsonSchema>>;

/** A route by id and one by name, which share the last segment of their paths. */
interface RoutePair {
  readonly segment: Segment;
  readonly operationId: string;
  readonly summary: string;
  readonly schema: Parameters<typeof writing>[1];
  /** The fields of the body that say what is sent. The first is required. */
  readonly content: Fields;
  readonly example: { readonly address: object; readonly content: object };
}

interface RouteSchema extends Omit<FastifySchema, 'response'> {
  readonly body: JsonSchema & { readonly examples: readonly object[] };
}

type Segment = keyof typeof senders;

/** Each gets the message after the caller's rights were checked. */
const senders = {
  messages: sendMessage,
  requests: (backend, exchange, outgoing) => {
    const seesSnapshots = exchange.request.taskToken !== null || mayRead(exchange.request);
    return sendRequest(backend, exchange, { ...outgoing, ...(seesSnapshots && { isFollowed: true }) });
  },
  calls: (backend, exchange, outgoing) => {
    const { taskToken, headers } = exchange.request;
    // The server cannot tell an actor's type from another, so a task token creates a task only by its grant `start`.
    const start =
      outgoing.orStart ?? (taskToken === null && outgoing.id === undefined ? inTraceOf(headers, {}) : null);
    return sendRequest(backend, exchange, {
      ...outgoing,
      ...(start && { orStart: { ...(!('maxRetries' in start) && actorStart), ...start } }),
    });
  },
} satisfies Record<string, typeof sendMessage>;

const {
  message: _message,
  delay_ms,
  reminder,
  every_ms,
  ...namedFields
} = shapes.namedMessage.schema.properties as Fields &
  Record<'delay_ms' | 'reminder' | 'every_ms', JsonSchema>;
const callerField = {
  description:
    'an object of at most 1 KiB, which the method of an actor gets as `caller`; needs the scope `operate`',
};
const messageContent = {
  content: { message: { description: 'any JSON; a statechart takes an object with a `type` as its event' } },
  example: {
    address: { task_type: 'triage', name: 'host-7', or_start: { payload: 'host-7' } },
    content: { message: { type: 'alarm' } },
  },
};
const receipt = exactly({ ...shapes.receipt.schema.properties, as_of: asOf });
const answered = exactly({
  task_id: { type: 'string', description: 'the task of the actor' },
  answer: { description: 'the result of the method: any JSON' },
  as_of: asOf,
});
const repeats = `With \`${IDEMPOTENCY_HEADER}\`, a retry stores nothing`;

/** The schema of a route that waits for an answer. */
function awaiting(description: string, gives: JsonSchema, takesBatches = false): RoutePair['schema'] {
  return {
    taskToken: {
      takesBatches,
      query: ['timeout_ms'],
      shows: [...receiptFields, ...snapshotFields, 'answer', 'is_ignored'],
    },
    description: `${description} ${repeats}, and gets the same answer.`,
    querystring: someOf({
      timeout_ms: {
        type: 'integer',
        minimum: 1,
        maximum: ANSWER_WAIT_MS_MAX,
        description: `how long to wait for the reply; default ${ANSWER_WAIT_MS}`,
      },
    }),
    response: {
      200: answers('the reply', gives),
      202: answers('it is stored, but the task has not replied in time', receipt),
      ...problems(404, 409, 422),
    },
  };
}

export function addSend(app: FastifyInstance, backend: Backend): void {
  addPair(app, backend, {
    ...messageContent,
    content: { ...messageContent.content, delay_ms, reminder, every_ms, as: callerField },
    segment: 'messages',
    operationId: 'sendMessage',
    summary: 'Send a message to a task',
    schema: {
      taskToken: { shows: receiptFields },
      description: `Responds once the message is stored. ${repeats}.`,
      response: { 201: answers('stored', receipt), ...problems(404, 409) },
    },
  });
}

export function addRequests(app: FastifyInstance, backend: Backend): void {
  addPair(app, backend, {
    ...messageContent,
    segment: 'requests',
    operationId: 'requestSnapshot',
    summary: 'Send a request to a workflow or machine',
    schema: awaiting(
      'Responds with the reply. For a machine, a token with the scope `read` also gets the first stored snapshot that includes the event.',
      ref('RequestAnswer'),
    ),
  });
}

export function addCalls(app: FastifyInstance, backend: Backend): void {
  addPair(app, backend, {
    segment: 'calls',
    operationId: 'callActor',
    summary: 'Call a method of an actor',
    schema: {
      ...awaiting(
        "Responds with the method's result. The first call to a name creates the actor.",
        { anyOf: [answered, batchResults] },
        true,
      ),
      grant: 'call',
    },
    content: {
      method: { ...Label, description: 'name of the method' },
      argument: { description: 'any JSON' },
      as: callerField,
    },
    example: {
      address: { task_type: 'account', name: 'alice' },
      content: { method: 'deposit', argument: 50 },
    },
  });
}

function addPair(app: FastifyInstance, backend: Backend, pair: RoutePair): void {
  const { segment, operationId, summary, schema, content, example } = pair;
  const required = Object.keys(content).slice(0, 1);
  const takesBatches = schema.taskToken?.takesBatches === true;
  const add = (path: string, address: Fields, own: RouteSchema): void => {
    const { examples, ...one } = own.body;
    const batch = { ...exactly({ ...address, batch: batchItems }), title: 'a batch' };
    const options = writing('operate', {
      tags: ['tasks'],
      grant: 'send',
      ...schema,
      ...own,
      ...(takesBatches && { body: { anyOf: [{ ...one, title: 'one call' }, batch], examples } }),
    });
    const either = takesBatches && {
      validatorCompiler: compileEither({ field: 'batch', without: one, with: batch }),
    };
    app.post(
      `/coordination/${path}/${segment}`,
      { ...options, ...either, ...backend.largeBodies.route },
      (request, reply) => respond(backend, { request, reply }, segment),
    );
  };
  add(
    'tasks/:task_id',
    {},
    {
      operationId,
      summary,
      params: byId('task_id'),
      body: {
        ...someOf({ ...content, ...carriedFields, min_version: SendSchema.properties.minVersion }),
        required,
        examples: [example.content],
      },
    },
  );
  // The name is in the body, since it may be any text.
  add('tasks', { task_type: namedFields['task_type'], name: namedFields['name'] } as Fields, {
    operationId: `${operationId}ByName`,
    summary: `${summary} by its name, which can start it`,
    body: {
      ...someOf({ ...namedFields, ...content }),
      required: ['task_type', 'name', ...required],
      examples: [{ ...example.address, ...example.content }],
    },
  });
}

async function respond(backend: Backend, exchange: Exchange, segment: Segment): Promise<object> {
  const { batch, ...fields } = exchange.request.body as {
    readonly batch?: readonly { readonly route: Segment; readonly key: string }[];
  };
  if (batch !== undefined) {
    const stores = batch.map(
      ({ route, key, ...content }) =>
        () =>
          checkAndStore(backend, { ...exchange, key }, route, { ...content, ...fields }),
    );
    return { results: await sendBatch(backend, exchange, stores) };
  }
  const { status, body } = await withAnswerWait(backend, exchange, async ({ signal, startTimer }) => {
    startTimer();
    return (await checkAndStore(backend, exchange, segment, fields)).outcome(signal);
  });
  void exchange.reply.code(status);
  return body;
}

async function checkAndStore(
  backend: Backend,
  exchange: Exchange,
  segment: Segment,
  body: object,
): Promise<StoredSend> {
  const { request } = exchange;
  const outgoing = outgoingOf(request, body);
  await checkMessageGrant(request, backend.writes, outgoing);
  return senders[segment](backend, exchange, permittedMessage(request, outgoing));
}

function outgoingOf({ params, headers, taskToken }: FastifyRequest, body: object): MessageRequest {
  const { task_id: id } = params as { readonly task_id?: string };
  const { method, argument, as, ...fields } = body as {
    readonly method?: string;
    readonly argument?: unknown;
    readonly as?: unknown;
  };
  const sent = shapes.namedMessage.inward(fields) as SendMessage;
  // A page does not choose the trace in which the fleet works.
  const trace = taskToken === null ? traceContextIn(headers) : null;
  return {
    ...sent,
    ...(trace && { propagated: { ...trace, ...sent.propagated } }),
    ...(id !== undefined && { id }),
    ...(as !== undefined && { as: callerText(as) }),
    ...(method !== undefined && { message: messageOfCall(method, argument) }),
    ...(sent.orStart && { orStart: inTraceOf(headers, sent.orStart) }),
  };
}
