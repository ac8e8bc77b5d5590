/** Routes for tasks that wait: sending one a message, and reading what it keeps. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { fieldPath } from '../../wire/validation/naming.ts';
import {
  SendSchema,
  type ReceiptView,
  type SendMessage,
  type WorkflowQuery,
  type WorkflowView,
} from '../../wire/messages/send.ts';
import { inTraceOf } from '../../wire/trace-context.ts';
import type { Backend } from '../backend.ts';
import { IDEMPOTENCY_HEADER } from '../requests/headers.ts';
import { reading } from '../requests/read-route.ts';
import { keysOf } from '../requests/writes.ts';
import { inputHeaders } from '../schemas/header-schemas.ts';
import { answers, problems, ref, writing } from '../schemas/openapi.ts';
import { byId, queries } from '../schemas/pages.ts';
import { asOf, exactly, shapes } from '../schemas/schemas.ts';

const path = '/coordination/tasks/:task_id';
const tags = ['tasks'];
const params = byId('task_id');
const receipt = exactly({ ...shapes.receipt.schema.properties, as_of: asOf });

interface ById {
  readonly Params: { readonly task_id: string };
}

export function addSend(app: FastifyInstance, { writes, reads, freshKey }: Backend): void {
  const message = { description: 'any JSON; a statechart takes an object with a `type` as its event' };
  app.post<ById & { Body: { readonly message: unknown; readonly min_version?: number } }>(
    `${path}/messages`,
    writing('operate', {
      operationId: 'sendMessage',
      tags,
      summary: 'Send a message to a task, or an event to an instance of a statechart',
      description: `Responds once the message is stored. With \`${IDEMPOTENCY_HEADER}\`, a retry stores nothing.`,
      params,
      headers: inputHeaders,
      body: {
        ...exactly({ message, min_version: SendSchema.properties.minVersion }),
        required: ['message'],
        examples: [{ message: { type: 'alarm' } }],
      },
      response: { 201: answers('stored', receipt), ...problems(404, 409) },
    }),
    async (request, reply) => {
      const body = {
        id: request.params.task_id,
        message: request.body.message,
        minVersion: request.body.min_version,
        ...keysOf(request, freshKey, writes),
      };
      const answer = (await writes.write({ request, reply }, 'send', body)) as ReceiptView;
      void reply.code(201);
      return reads.answer(reply, shapes.receipt.outward(answer));
    },
  );
}

/** The name is in the body, since it may be any text. */
export function addSendByName(app: FastifyInstance, { writes, reads, freshKey }: Backend): void {
  const shape = shapes.namedMessage;
  const example = {
    task_type: 'triage',
    name: 'host-7',
    message: { type: 'alarm' },
    or_start: { payload: 'host-7' },
  };
  app.post(
    '/coordination/tasks/messages',
    writing('operate', {
      operationId: 'sendMessageByName',
      tags,
      summary: 'Send a message to the task that has a name, or start that task',
      description: `Responds once the message is stored. With \`${IDEMPOTENCY_HEADER}\`, a retry stores nothing.`,
      headers: inputHeaders,
      body: { ...shape.schema, required: ['task_type', 'name', 'message'], examples: [example] },
      response: { 201: answers('stored', receipt), ...problems(404, 409) },
    }),
    async (request, reply) => {
      const message = shape.inward(request.body) as SendMessage;
      const start = message.orStart && { orStart: inTraceOf(request.headers, message.orStart) };
      const body = { ...message, ...start, ...keysOf(request, freshKey, writes) };
      const answer = await writes
        .write({ request, reply }, 'send', body, (field) => fieldPath(shape, field))
        .catch((error: unknown) => {
          if (!(error instanceof ConclaveError) || error.code !== 'NOT_FOUND') throw error;
          throw new ConclaveError(error.code, error.message.replace('with orStart', 'with or_start'));
        });
      void reply.code(201);
      return reads.answer(reply, shapes.receipt.outward(answer));
    },
  );
}

export function addWorkflow(app: FastifyInstance, { reads, queries: fleet }: Backend): void {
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
      const bodyOf = (view: WorkflowView | null): object => {
        if (view === null) throw new ConclaveError('NOT_FOUND', fleet.missingTask(id));
        return shapes.workflow.outward(view);
      };
      return reads.show({ request, reply }, { look: 'workflow', asked: { ...request.query, id }, bodyOf });
    },
  );
}
