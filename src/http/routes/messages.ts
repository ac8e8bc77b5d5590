/** Routes that send something to a task: a message, a request that has an answer, or a call to an actor. Each takes an id or a name. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { callerText } from '../../wire/messages/callers.ts';
import { actorDefaults, messageOfCall } from '../../wire/messages/calls.ts';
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
import { sendMessage, sendRequest } from '../requests/sending.ts';
import type { Exchange } from '../requests/writes.ts';
import { inputHeaders } from '../schemas/header-schemas.ts';
import { answers, problems, ref, writing } from '../schemas/openapi.ts';
import { byId } from '../schemas/pages.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';

type Fields = Readonly<Record<string, JsonSchema>>;

/** A route by id and one by name, which share the last segment of their paths. */
interface RoutePair {
  readonly segment: string;
  readonly operationId: string;
  readonly summary: string;
  readonly schema: Parameters<typeof writing>[1];
  /** The fields of the body that say what is sent. The first is required. */
  readonly content: Fields;
  readonly example: { readonly address: object; readonly content: object };
  /** Gets the message after the caller's rights were checked. */
  readonly respond: (exchange: Exchange, outgoing: MessageRequest) => Promise<object>;
}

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
function awaiting(description: string, gives: JsonSchema): RoutePair['schema'] {
  return {
    taskToken: {
      query: ['timeout_ms'],
      shows: [...receiptFields, ...snapshotFields, 'answer', 'is_ignored'],
    },
    description: `${description} ${repeats}, and gets the same answer.`,
    querystring: someOf({
      timeout_ms: {
        type: 'integer',
        minimum: 1,
        maximum: ANSWER_WAIT_MS_MAX,
        description: `how long to wait for the answer; default ${ANSWER_WAIT_MS}`,
      },
    }),
    response: {
      200: answers('the answer', gives),
      202: answers('it is stored, but the task has not answered in time', receipt),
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
    respond: (exchange, outgoing) => sendMessage(backend, exchange, outgoing),
  });
}

export function addRequests(app: FastifyInstance, backend: Backend): void {
  addPair(app, backend, {
    ...messageContent,
    segment: 'requests',
    operationId: 'requestSnapshot',
    summary: 'Send a request to a workflow or machine',
    schema: awaiting(
      'Responds with the answer. For a machine, a token with the scope `read` also gets the first stored snapshot that includes the event.',
      ref('RequestAnswer'),
    ),
    respond: (exchange, outgoing) => {
      const seesSnapshots = exchange.request.taskToken !== null || mayRead(exchange.request);
      return sendRequest(backend, exchange, { ...outgoing, ...(seesSnapshots && { isFollowed: true }) });
    },
  });
}

export function addCalls(app: FastifyInstance, backend: Backend): void {
  addPair(app, backend, {
    segment: 'calls',
    operationId: 'callActor',
    summary: 'Call a method of an actor',
    schema: {
      ...awaiting("Responds with the method's result. The first call to a name creates the actor.", answered),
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
    respond: (exchange, outgoing) => {
      const { taskToken, headers } = exchange.request;
      // The server cannot tell an actor's type from another, so a task token creates a task only by its grant `start`.
      const start =
        outgoing.orStart ?? (taskToken === null && outgoing.id === undefined ? inTraceOf(headers, {}) : null);
      return sendRequest(backend, exchange, {
        ...outgoing,
        ...(start && { orStart: { ...actorDefaults, ...start } }),
      });
    },
  });
}

function addPair(app: FastifyInstance, backend: Backend, pair: RoutePair): void {
  const { segment, operationId, summary, schema, content, example, respond } = pair;
  const required = Object.keys(content).slice(0, 1);
  const add = (path: string, own: object): void => {
    const options = writing('operate', {
      tags: ['tasks'],
      headers: inputHeaders,
      grant: 'send',
      ...schema,
      ...own,
    });
    app.post(
      `/coordination/${path}/${segment}`,
      { ...options, ...backend.largeBodies.route },
      async (request, reply) => {
        const outgoing = outgoingOf(request);
        await checkMessageGrant(request, backend.writes, outgoing);
        return respond({ request, reply }, permittedMessage(request, outgoing));
      },
    );
  };
  add('tasks/:task_id', {
    operationId,
    summary,
    params: byId('task_id'),
    body: {
      ...someOf({ ...content, ...carriedFields, min_version: SendSchema.properties.minVersion }),
      required,
      examples: [example.content],
    },
  });
  // The name is in the body, since it may be any text.
  add('tasks', {
    operationId: `${operationId}ByName`,
    summary: `${summary} by its name, which can start it`,
    body: {
      ...someOf({ ...namedFields, ...content }),
      required: ['task_type', 'name', ...required],
      examples: [{ ...example.address, ...example.content }],
    },
  });
}

function outgoingOf({ params, body, headers, taskToken }: FastifyRequest): MessageRequest {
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
