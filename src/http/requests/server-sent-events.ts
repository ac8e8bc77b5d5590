/** Responses that stream server-sent events. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { PageLimit } from './problem.ts';
import { OpenCounts } from '../access/task-limits.ts';
import { problemFor } from '../access/task-views.ts';
import type { Shutdown } from '../shutdown.ts';
import { STREAM_KEEP_ALIVE_MS } from './limits.ts';
import type { Exchange } from './writes.ts';

const EVENT_STREAM = 'text/event-stream';

/** The schema of such a response. `data` is the schema of its events' data. */
export function eventStream(description: string, data?: object): object {
  const decoded = data && { contentMediaType: EVENT_STREAM, contentSchema: { type: 'array', items: data } };
  return { description, content: { [EVENT_STREAM]: { schema: { type: 'string', ...decoded } } } };
}

/** Sends the texts of `eventOf` as fast as the client takes them. It aborts `stop` when the response closes or the server shuts down. */
type Streamer = (
  exchange: Exchange,
  events: AsyncIterable<string | Buffer>,
  stop: AbortController,
) => FastifyReply;

export interface StreamerOptions {
  readonly shutdown: Shutdown;
  readonly taskStreamShare: number;
}

/** The streamer throws `LIMIT_REACHED` while `max` of its responses are open, or a task's tokens have their share of those. `what` names them. */
export function streamerOf(
  { shutdown, taskStreamShare }: StreamerOptions,
  max: number,
  what: string,
): Streamer {
  const share = Math.max(1, Math.floor(taskStreamShare * max));
  const byTask = new OpenCounts();
  let streams = 0;
  return ({ request, reply }, events, stop) => {
    const { taskToken } = request;
    if (taskToken !== null && byTask.of(taskToken.subject) >= share)
      throw new PageLimit(`this task has too many listeners: the limit is ${share} ${what} on each server`);
    if (streams >= max)
      throw new ConclaveError('LIMIT_REACHED', `this server has reached its limit of ${max} ${what}`);
    // `X-Accel-Buffering` keeps nginx from collecting the events.
    void reply.headers({
      'Content-Type': EVENT_STREAM,
      'Cache-Control': 'no-store',
      'X-Accel-Buffering': 'no',
    });
    if (request.method === 'HEAD' || request.raw.socket.destroyed) return reply.send('');
    streams += 1;
    if (taskToken !== null) byTask.add(taskToken.subject, reply);
    const closing = shutdown.onBegin(() => stop.abort());
    reply.raw.once('close', () => {
      streams -= 1;
      closing.close();
      stop.abort();
    });
    const body = new PassThrough();
    void send(request, body, events, stop.signal);
    return reply.send(body);
  };
}

async function send(
  request: FastifyRequest,
  body: PassThrough,
  events: AsyncIterable<string | Buffer>,
  signal: AbortSignal,
): Promise<void> {
  // A comment, which also makes the headers leave before the first event.
  const keepAlive = (): void => void body.write(':\n\n');
  const timer = setInterval(keepAlive, STREAM_KEEP_ALIVE_MS);
  keepAlive();
  try {
    for await (const text of events) if (!body.write(text)) await once(body, 'drain', { signal });
  } catch (error) {
    if (!signal.aborted) body.write(eventOf('problem', { kind: 'problem', ...problemFor(request, error) }));
  }
  clearInterval(timer);
  body.end();
}

/** JSON has no raw line ends, so the data is one line. */
export function eventOf(name: string, data: object, id?: string | number): string {
  return eventOfJson(name, JSON.stringify(data), id);
}

export function eventOfJson(name: string, json: string, id?: string | number): string {
  return `${id === undefined ? '' : `id: ${id}\n`}event: ${name}\ndata: ${json}\n\n`;
}
