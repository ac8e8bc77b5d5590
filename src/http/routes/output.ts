/** A task's output as server-sent events. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError, renamed } from '../../domain/base/errors.ts';
import { noNamedTask } from '../../domain/workflows/names.ts';
import {
  CURSOR_PATTERN,
  FAMILY_CURSOR_PATTERN,
  type OutputOptions,
  type OutputPiece,
} from '../../runtime/reads/index.ts';
import { checkGrant } from '../access/task-access.ts';
import { pieceFor } from '../access/task-views.ts';
import { untilTaskFound, type Backend } from '../backend.ts';
import { OUTPUT_STREAMS_MAX } from '../requests/limits.ts';
import { eventOf, eventStream, streamerOf, type StreamerOptions } from '../requests/server-sent-events.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import { nameParameters } from './snapshots.ts';

interface OutputRequest {
  readonly Params: { readonly task_id?: string };
  readonly Querystring: Omit<OutputOptions, 'signal'> & { readonly task_type: string; readonly name: string };
  readonly Headers: { readonly 'last-event-id'?: string };
}

const cursor = { type: 'string', pattern: `${CURSOR_PATTERN}|${FAMILY_CURSOR_PATTERN}` };
const schema = {
  operationId: 'getTaskOutput',
  tags: ['tasks'],
  summary: "Stream a task's output and log",
  description:
    'Server-sent events named `value`, `log`, `gap` and `restart`, with the piece as JSON. The last one is `end`, with the status of the task, or `problem`. A stream that closes without either can be resumed on any server.',
  params: byId('task_id'),
  headers: {
    ...readHeaders,
    properties: {
      ...readHeaders.properties,
      'Last-Event-ID': { ...cursor, description: 'overrides `after`' },
    },
  },
  querystring: {
    type: 'object',
    additionalProperties: false,
    properties: {
      consistent: querySchemas.one.properties?.['consistent'],
      after: {
        ...cursor,
        description: 'id of the last event that was already read; default: from the start',
      },
      follow: { type: 'boolean', description: 'false: only the output so far; default: until the task ends' },
      chain: {
        type: 'boolean',
        description: 'read every kept task of its `continueAsNew` chain, from the first',
      },
      descendants: { type: 'boolean', description: 'include the output of its children, and of theirs' },
    },
  },
  response: {
    200: eventStream('the output'),
    ...problems(404),
  },
};

const { params: _, ...common } = schema;
const schemaOfName = {
  ...common,
  operationId: 'getTaskOutputByName',
  summary: 'Stream the output and log of the task that has a name, or had it last',
  querystring: {
    ...schema.querystring,
    properties: { ...nameParameters, ...schema.querystring.properties },
    required: Object.keys(nameParameters),
  },
};

export function addOutputRoutes(app: FastifyInstance, backend: Backend, options: StreamerOptions): void {
  const { reads, queries } = backend;
  const stream = streamerOf(options, OUTPUT_STREAMS_MAX, 'output streams');
  const find = ({ params, query }: FastifyRequest<OutputRequest>): string | undefined => {
    const { task_id: id } = params;
    if (id === undefined) return queries.namedTask(query.task_type, query.name) ?? undefined;
    // A dropped task that was continued gives its successor.
    const found = queries.cold.kept.orLatest(id)?.spec.id;
    return query.chain === true || found === id ? found : undefined;
  };
  const ids = new WeakMap<FastifyRequest, string | undefined>();
  const preHandler = async (request: FastifyRequest<OutputRequest>): Promise<void> => {
    await reads.prepare(request);
    // A stream is usually opened right after the submit, which this replica may not have yet.
    ids.set(request, await untilTaskFound(backend, request, () => find(request)));
  };
  const follow = (request: FastifyRequest<OutputRequest>, reply: FastifyReply): FastifyReply => {
    const { after, follow, chain = false, descendants, task_type: type, name } = request.query;
    if (descendants === true) checkGrant(request, 'descendants');
    const resumed = request.headers['last-event-id'];
    const id = ids.get(request);
    const stop = new AbortController();
    let pieces: AsyncIterable<OutputPiece>;
    try {
      pieces = backend.output(id ?? '', {
        after: resumed ?? after,
        follow,
        chain,
        descendants,
        signal: stop.signal,
      });
    } catch (error) {
      throw renamed(error, (field) => (resumed === undefined ? field : 'Last-Event-ID'));
    }
    if (id === undefined) {
      const { task_id: missing } = request.params;
      throw new ConclaveError(
        'NOT_FOUND',
        missing === undefined ? noNamedTask(type, name) : queries.missingTask(missing),
      );
    }
    const statusOf = (): Promise<string | null> =>
      queries.cold.completed(() => queries.cold.kept[chain ? 'latest' : 'orLatest'](id)?.status ?? null);
    return stream({ request, reply }, eventsOf(request, pieces, statusOf), stop);
  };
  const config = {
    isStream: true,
    taskToken: { query: ['after', 'follow', 'chain', 'descendants'] },
  } as const;
  app.get<OutputRequest>('/coordination/tasks/:task_id/output', { config, schema, preHandler }, follow);
  app.get<OutputRequest>('/coordination/tasks/output', { config, schema: schemaOfName, preHandler }, follow);
}

async function* eventsOf(
  request: FastifyRequest,
  pieces: AsyncIterable<OutputPiece>,
  statusOf: () => Promise<string | null>,
): AsyncGenerator<string> {
  for await (const each of pieces) {
    const piece = pieceFor(request, each);
    if (piece !== null) yield eventOf(piece.kind, piece, piece.cursor);
  }
  yield eventOf('end', { kind: 'end', status: await statusOf() });
}
