/** A task's output as server-sent events. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError, problemOf, renamed } from '../../domain/base/errors.ts';
import { CURSOR_PATTERN, type OutputPiece } from '../../runtime/reads/index.ts';
import type { Backend } from '../backend.ts';
import { NEW_TASK_WAIT_MS, OUTPUT_STREAMS_MAX, STREAM_KEEP_ALIVE_MS } from '../requests/limits.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import type { Shutdown } from '../shutdown.ts';

interface OutputRequest {
  readonly Params: { readonly task_id: string };
  readonly Querystring: { readonly after?: string; readonly follow?: boolean };
  readonly Headers: { readonly 'last-event-id'?: string };
}

const EVENT_STREAM = 'text/event-stream';
const cursor = { type: 'string', pattern: CURSOR_PATTERN };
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
    },
  },
  response: {
    200: { description: 'the output', content: { [EVENT_STREAM]: { schema: { type: 'string' } } } },
    ...problems(404),
  },
};

export function addOutputRoute(app: FastifyInstance, backend: Backend, shutdown: Shutdown): void {
  const { reads, queries } = backend;
  let streams = 0;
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
    { config: { isStream: true }, schema, preHandler },
    (request, reply) => {
      const { task_id: id } = request.params;
      const resumed = request.headers['last-event-id'];
      const stop = new AbortController();
      let pieces: AsyncIterable<OutputPiece>;
      try {
        const { after, follow } = request.query;
        pieces = backend.output(id, { after: resumed ?? after, follow, signal: stop.signal });
      } catch (error) {
        throw renamed(error, () => 'Last-Event-ID');
      }
      if (queries.task(id, 0)?.id !== id) throw new ConclaveError('NOT_FOUND', queries.missingTask(id));
      if (streams >= OUTPUT_STREAMS_MAX) {
        const message = `this server has reached its limit of ${OUTPUT_STREAMS_MAX} output streams`;
        throw new ConclaveError('LIMIT_REACHED', message);
      }
      // `X-Accel-Buffering` keeps nginx from collecting the events.
      void reply.headers({
        'Content-Type': EVENT_STREAM,
        'Cache-Control': 'no-store',
        'X-Accel-Buffering': 'no',
      });
      if (request.method === 'HEAD' || request.raw.socket.destroyed) return reply.send('');
      streams += 1;
      const closing = shutdown.onBegin(() => stop.abort());
      reply.raw.once('close', () => {
        streams -= 1;
        closing.close();
        stop.abort();
      });
      const statusOf = (): string | null => queries.task(id, 0)?.status ?? null;
      return stream(reply, pieces, { signal: stop.signal, statusOf });
    },
  );
}

function stream(
  reply: FastifyReply,
  pieces: AsyncIterable<OutputPiece>,
  { signal, statusOf }: { readonly signal: AbortSignal; readonly statusOf: () => string | null },
): FastifyReply {
  const body = new PassThrough();
  // A comment, which also makes the headers leave before the first piece.
  const keepAlive = (): void => void body.write(':\n\n');
  const timer = setInterval(keepAlive, STREAM_KEEP_ALIVE_MS);
  const send = async (): Promise<void> => {
    try {
      for await (const piece of pieces)
        if (!body.write(`id: ${piece.cursor}\n${eventOf(piece)}`)) await once(body, 'drain', { signal });
      body.write(eventOf({ kind: 'end', status: statusOf() }));
    } catch (error) {
      if (!signal.aborted) body.write(eventOf({ kind: 'problem', ...problemOf(error) }));
    }
    clearInterval(timer);
    body.end();
  };
  keepAlive();
  void send();
  return reply.send(body);
}

/** JSON has no raw line ends, so the data is one line. */
function eventOf(data: OutputPiece | { readonly kind: string; readonly [field: string]: unknown }): string {
  return `event: ${data.kind}\ndata: ${JSON.stringify(data)}\n\n`;
}
