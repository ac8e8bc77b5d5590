/**
 * The OpenAPI 3.1 document, generated from the routes' validation schemas, and its documentation page. Defines what all routes
 * share: named schemas, error responses and the security scheme.
 */
import swagger from '@fastify/swagger';
import swaggerUi from '@fastify/swagger-ui';
import type { FastifyContextConfig, FastifyInstance, FastifySchema } from 'fastify';
import { given } from '../../domain/base/fields.ts';
import { VERSION } from '../../sdk/version.ts';
import type { Scope } from '../access/tokens.ts';
import { SEQUENCE_HEADER } from '../requests/headers.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { warningsJsonSchema } from '../../wire/views/warnings.ts';
import { PROBLEM_TYPE } from '../requests/problem.ts';
import { inputHeaders } from './header-schemas.ts';
import { asOf, exactly, shapes } from './schemas.ts';
import { refusingDryRun } from '../requests/stray-dry-run.ts';

const problemSchema: JsonSchema = {
  type: 'object',
  description: 'problem details (RFC 9457)',
  required: ['type', 'title', 'status', 'detail', 'code', 'errors', 'request_id'],
  properties: {
    type: { type: 'string', description: 'a URN that names the kind of problem' },
    title: { type: 'string', description: 'summary of the kind of problem' },
    status: { type: 'integer', description: 'HTTP status code' },
    detail: { type: 'string', description: 'the cause and the remedy' },
    code: { type: 'string', description: 'stable, for programs' },
    errors: {
      type: 'array',
      description: 'every bad field',
      items: exactly({
        field: { type: 'string', description: 'path of the field in the request' },
        message: { type: 'string', description: 'what is wrong with it' },
      }),
    },
    request_id: { type: 'string', description: "request id in the server's log" },
    error: {
      type: 'object',
      description:
        'with REJECTED: the error of the task; more than its name, code and message needs the scope read',
      required: ['name', 'message'],
      properties: {
        name: { type: 'string', description: 'its name or class' },
        message: { type: 'string', description: 'its message' },
        code: { description: 'its own code, if any' },
      },
      additionalProperties: true,
    },
    reason: {
      type: 'string',
      description:
        'why a request has no reply: completed, continued, cancelled, failed or skipped; or rate, if a rate limit has refused it',
    },
  },
  additionalProperties: false,
};

/** Adds `as_of` as an optional field: items within a page omit it, since the page has its own. */
function dated(schema: JsonSchema): JsonSchema {
  return {
    ...schema,
    properties: { ...schema.properties, as_of: asOf },
  };
}

/** Adds the `warnings` of a filter that matched nothing. */
function warned(schema: JsonSchema): JsonSchema {
  return { ...schema, properties: { ...schema.properties, warnings: warningsJsonSchema } };
}

const components = {
  Task: dated(shapes.task.schema),
  Explanation: dated(shapes.explanation.schema),
  Proposal: dated(shapes.proposal.schema),
  Agent: dated(shapes.agent.schema),
  Statechart: dated(shapes.statechart.schema),
  Workflow: dated(shapes.workflow.schema),
  Instance: dated(shapes.instance.schema),
  RequestAnswer: dated({
    ...shapes.instance.schema,
    description:
      "a machine's stored snapshot, and the reply to a request; for a workflow, or without the scope read, only task_id and answer",
    required: ['task_id'],
    properties: {
      ...shapes.instance.schema.properties,
      answer: { description: 'any JSON; null if the task took the request without a reply' },
      is_ignored: { type: 'boolean', description: 'the event of the request has caused no transition' },
    },
  }),
  InstanceHistory: dated(shapes.instanceHistory.schema),
  Schedule: dated(shapes.schedule.schema),
  Status: dated(shapes.status.schema),
  Failures: warned(dated(shapes.failures.schema)),
  Types: warned(dated(shapes.types.schema)),
  TypeSummary: dated(shapes.typeSummary.schema),
  Storage: dated(shapes.storage.schema),
  DrainForecast: dated(shapes.drainForecast.schema),
  Limits: dated(shapes.limits.schema),
  Settings: dated(shapes.settings.schema),
  Overview: dated(shapes.overview.schema),
  History: dated(shapes.history.schema),
  Machine: dated(shapes.machine.schema),
  Problem: problemSchema,
};

export function ref(name: keyof typeof components): JsonSchema {
  return { $ref: `${name}#` };
}

/**
 * The response to a write: the whole item, or only its id and status if the token may not read or this server's replica did not
 * catch up in time. It is one object type rather than a union, so that generated clients can read fields without narrowing.
 */
export function written(
  name: 'Task' | 'Proposal' | 'Schedule',
  id: string,
): JsonSchema & { readonly properties: object } {
  return {
    type: 'object',
    description: `most fields are missing if the token lacks the scope read, or if this server has not replicated it yet; fetch it by ${id}`,
    required: [id, 'as_of'],
    properties: { ...components[name].properties },
  };
}

const meanings: Readonly<Record<number, string>> = {
  400: 'invalid request; every invalid field is listed',
  401: 'authentication required',
  403: 'not allowed',
  404: 'not found',
  409: 'conflicts with the current state',
  410: 'the requested history was purged',
  413: 'too large',
  414: 'the URL is too long',
  415: 'not JSON',
  422: 'the task has rejected the request',
  429: 'limit exceeded; see Retry-After',
  503: 'unavailable: no leader, a timeout, or this server is behind; see Retry-After',
};

/** Error statuses that any route may return. */
const always = [400, 401, 403, 414, 429, 503];

export type Responses = Readonly<Record<number, object>>;

/** Error responses for the common statuses plus `own`. */
export function problems(...own: readonly number[]): Responses {
  return onlyProblems(...new Set([...always, ...own]));
}

/** Route options for a write. Every write can be refused for its size, its media type or a used key, so `response` need not list those. */
export function writing(
  scope: Scope,
  {
    echoes,
    grant,
    isForVoters,
    taskToken,
    response,
    ...schema
  }: FastifySchema &
    Pick<FastifyContextConfig, 'echoes' | 'grant' | 'isForVoters' | 'taskToken'> & {
      readonly response: Responses;
    },
) {
  const config = { scope, ...given({ echoes, grant, isForVoters, taskToken }) };
  const preHandler = refusingDryRun({ hasBodySchema: schema.body !== undefined });
  return {
    config,
    preHandler,
    schema: {
      ...(scope !== 'read' && { headers: inputHeaders }),
      ...schema,
      response: { ...response, ...problems(413, 415, ...(scope === 'read' ? [] : [409])) },
    },
  };
}

/** Error responses for exactly these statuses. */
export function onlyProblems(...own: readonly number[]): Responses {
  const content = { [PROBLEM_TYPE]: { schema: ref('Problem') } };
  const all = [...own].sort((a, b) => a - b);
  return Object.fromEntries(all.map((status) => [status, { description: meanings[status] ?? '', content }]));
}

/** Possible responses to a WebSocket upgrade request. */
export const upgradeAnswers: Responses = {
  101: { description: 'switched to the WebSocket protocol' },
  ...onlyProblems(400, 401, 403, 414, 429),
};

/** A JSON response. */
export function answers(
  description: string,
  schema: JsonSchema,
  headers: Readonly<Record<string, string>> = {},
): object {
  const all = {
    [SEQUENCE_HEADER]: 'a ledger sequence that the response includes',
    ...headers,
  };
  return {
    description,
    headers: Object.fromEntries(
      Object.entries(all).map(([name, text]) => [name, { type: 'string', description: text }]),
    ),
    content: { 'application/json': { schema } },
  };
}

const about = `Tasks, elections, votes and agents of one fleet. Reads are served from this server's replica of the ledger;
\`as_of\` says how recent they are. Writes go to the leader and are answered once committed. To read your writes on any
server, send the \`Conclave-Sequence\` of a response as \`Min-Sequence\`.`;

interface Described {
  readonly paths?: object;
}

/** The plugin marks every body as required, even where the route also accepts none. */
function withOptionalBodies<T extends Described>(document: T): T {
  for (const operations of Object.values(document.paths ?? {}) as Record<string, DescribedOperation>[])
    for (const { requestBody } of Object.values(operations)) {
      const schema = requestBody?.content['application/json']?.schema;
      if (requestBody !== undefined && schema?.anyOf?.some(({ type }) => type === 'null') === true)
        requestBody.required = false;
    }
  return document;
}

interface DescribedOperation {
  readonly requestBody?: {
    required: boolean;
    readonly content: Readonly<Record<string, { readonly schema?: JsonSchema }>>;
  };
}

/** Call before adding routes. */
export async function describeApi(
  app: FastifyInstance,
  of: {
    readonly hasTokens: boolean;
    /** The reverse proxy's path prefix, or empty. */
    readonly path: string;
  },
): Promise<void> {
  for (const [$id, schema] of Object.entries(components)) app.addSchema({ $id, ...schema });
  // The empty requirement makes the token optional.
  const security = of.hasTokens ? [{ token: [] }] : [{}, { token: [] }];
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: {
        title: 'Conclave',
        version: VERSION,
        description: about,
        license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      },
      tags: [
        { name: 'tasks', description: 'work that agents run' },
        { name: 'election', description: 'the leader and elections' },
        { name: 'consensus', description: 'proposals and ballots' },
        { name: 'agents', description: 'members of the fleet' },
        { name: 'schedules', description: 'tasks that are submitted repeatedly' },
        { name: 'pauses', description: 'paused work' },
        { name: 'limits', description: 'concurrency and rate limits' },
        { name: 'status', description: 'fleet health and summary' },
        { name: 'history', description: 'historical state and ledger entries' },
        { name: 'session', description: 'caller identity, browser login and task tokens' },
        { name: 'events', description: 'streams of committed events' },
        { name: 'probes', description: 'liveness, readiness and metrics' },
      ],
      components: {
        securitySchemes: {
          token: {
            type: 'http',
            scheme: 'bearer',
            description:
              'A token from `conclave token`, with the scope read, operate, admin or vote. Not needed on a server without tokens.',
          },
          taskToken: {
            type: 'http',
            scheme: 'bearer',
            description:
              'A token for one task, from `POST /coordination/task-tokens`. It gets only some fields of a response, and never logs or the text of an error of the task.',
          },
        },
      },
      servers: [{ url: of.path === '' ? '/' : of.path }],
      security,
    },
    transform: ({ schema, url, route }) => ({
      url,
      schema:
        route.config?.taskToken === undefined
          ? schema
          : { ...schema, security: [...security, { taskToken: [] }] },
    }),
    transformObject: (document) =>
      'openapiObject' in document ? withOptionalBodies(document.openapiObject) : {},
    refResolver: {
      buildLocalReference: (json, _base, _fragment, i) =>
        typeof json['$id'] === 'string' ? json['$id'] : `schema-${i}`,
    },
  });
  await app.register(swaggerUi, {
    routePrefix: '/docs',
    indexPrefix: of.path,
    uiConfig: { docExpansion: 'list', deepLinking: true },
  });
  app.get('/openapi.json', { schema: { hide: true }, config: { scope: 'open' } }, () => app.swagger());
}
