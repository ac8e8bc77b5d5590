/** A task's output as server-sent events. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ConclaveError, renamed } from '../../domain/base/errors.ts';
import {
  CURSOR_PATTERN,
  FAMILY_CURSOR_PATTERN,
  type OutputOptions,
  type OutputPiece,
} from '../../runtime/reads/index.ts';
import { checkGrant } from '../access/task-access.ts';
import { pieceFor } from '../access/task-views.ts';
import type { Backend } from '../backend.ts';
import { NEW_TASK_WAIT_MS, OUTPUT_STREAMS_MAX } from '../requests/limits.ts';
import { eventOf, eventStream, streamerOf } from '../requests/server-sent-events.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import type { Shutdown } from '../shutdown.ts';

interface OutputRequest {
  readonly Params: { readonly task_id: string };
  readonly Querystring: Omit<OutputOptions, 'signal'>;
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

export function addOutputRoute(app: FastifyInstance, backend: Backend, shutdown: Shutdown): void {
  const { reads, queries } = backend;
  const stream = streamerOf(shutdown, OUTPUT_STREAMS_MAX, 'output streams');
  const preHandler = async (request: FastifyRequest<OutputRequest>): Promise<void> => {
    await reads.prepare(request);
    // A stream is usually opened right after the submit, which this replica may not have yet.
    await backend.until(
      request,
      NEW_TASK_WAIT_MS,
      () => queries.task(request.params.task_id, 0) ?? undefined,
    );
  };
  app.get<OutputRequest>(
    '/coordination/tasks/:task_id/output',
    {
      config: { isStream: true, taskToken: { query: ['after', 'follow', 'chain', 'descendants'] } },
      schema,
      preHandler,
    },
    (request, reply) => {
      const { task_id: id } = request.params;
      const { after, follow, chain = false, descendants } = request.query;
      if (descendants === true) checkGrant(request, 'descendants');
      const resumed = request.headers['last-event-id'];
      const stop = new AbortController();
      let pieces: AsyncIterable<OutputPiece>;
      try {
        pieces = backend.output(id, {
          after: resumed ?? after,
          follow,
          chain,
          descendants,
          signal: stop.signal,
        });
      } catch (error) {
        throw renamed(error, (field) => (resumed === undefined ? field : 'Last-Event-ID'));
      }
      const found = queries.task(id, 0)?.id;
      if (chain ? found === undefined : found !== id)
        throw new ConclaveError('NOT_FOUND', queries.missingTask(id));
      const statusOf = (): string | null => queries.task(id, 0, { latest: chain })?.status ?? null;
      return stream({ request, reply }, eventsOf(request, pieces, statusOf), stop);
    },
  );
}

async function* eventsOf(
  request: FastifyRequest,
  pieces: AsyncIterable<OutputPiece>,
  statusOf: () => string | null,
): AsyncGenerator<string> {
  for await (const each of pieces) {
    const piece = pieceFor(request, each);
    if (piece !== null) yield eventOf(piece.kind, piece, piece.cursor);
  }
  yield eventOf('end', { kind: 'end', status: statusOf() });
}
