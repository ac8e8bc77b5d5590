/**
 * What a task token may do. Everything is denied by default: a route must declare that it accepts such a token, and list the query
 * parameters that it may use. `task-views.ts` has what it may see.
 */
import { Transform, type Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { given, isRecord } from '../../domain/base/fields.ts';
import { BATCH_BYTES_MAX } from '../../lib/batch-limits.ts';
import { TASK_TOKEN_PREFIX } from '../../lib/task-token-prefix.ts';
import type { SendMessage } from '../../wire/messages/send.ts';
import { TASK_MESSAGE_BYTES } from '../../wire/messages/task-tokens.ts';
import type { Sendable } from '../../wire/operations.ts';
import { untilTaskFound, type Backend } from '../backend.ts';
import { ENVELOPE_BYTES_MAX } from '../requests/limits.ts';
import { bearerOf, scopeOf, unauthenticated } from './auth.ts';
import { taskLimiter } from './task-limits.ts';
import type { TaskGrants, TaskToken, TaskTokens } from './task-tokens.ts';
import { hasReference } from './task-views.ts';
import { EncodedValue } from '../../wire/encoding/encoded-value.ts';
import { matchesType } from '../../lib/parse/message-grant.ts';
import { chainOf } from '../../domain/base/ids.ts';
import { isInMemory } from '../../domain/archive/addresses.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The route accepts a token for the task that it addresses: by the parameter `task_id`, or by `task_type` and `name`. */
    readonly taskToken?: {
      /** The query parameters that such a caller may use, besides the address and `consistent`. */
      readonly query?: readonly string[];
      /** The fields of the response that it sees. */
      readonly shows?: readonly string[];
      /** Its body may be a batch, and so be larger than one message. */
      readonly takesBatches?: boolean;
    };
  }
  interface FastifyInstance {
    /** Each counts a further call of a batch as a request, and throws `LIMIT_REACHED`. */
    limitClient: (request: FastifyRequest) => Promise<void>;
    limitTask: (token: TaskToken, reply: FastifyReply) => void;
  }
  interface FastifyRequest {
    /** Null for every other kind of caller. */
    taskToken: TaskToken | null;
  }
}

/** A message to one task, without its keys. */
export type MessageRequest = Sendable<Omit<SendMessage, 'key' | 'idempotencyKey'>> & { readonly as?: string };

const commonQuery = ['task_type', 'name', 'consistent'];

/** A server without tokens applies these checks too, so that a page behaves in development as in production. */
export function guardTaskTokens(
  app: FastifyInstance,
  tokens: TaskTokens,
  backend: Backend,
  taskRequestsPerSecond: number,
): void {
  const limit = taskLimiter(taskRequestsPerSecond);
  /** Why a request's token was not accepted. It is reported after the rate limit, which thus applies to guessing too. */
  const failures = new WeakMap<FastifyRequest, Error>();
  app.decorate('limitTask', limit);
  app.decorateRequest('taskToken', null);
  const identify = async (request: FastifyRequest, reply: FastifyReply, text: string): Promise<void> => {
    const token = await tokens.verify(text);
    request.taskToken = token;
    // It acts under its minter's name, with none of its scopes.
    request.identity = { ...token.minter, scopes: [] };
    if (request.routeOptions.config.isStream !== true) return;
    void reply.header('Connection', 'close');
    tokens.endWith(token, request.raw.socket);
  };
  app.addHook('onRequest', (request, reply, done) => {
    const text = bearerOf(request);
    if (text?.startsWith(TASK_TOKEN_PREFIX) !== true || scopeOf(request) === 'open') done();
    else
      void identify(request, reply, text)
        .catch((error: unknown) => failures.set(request, error as Error))
        .then(() => done());
  });
  app.addHook('preParsing', (request, reply, body, done) => {
    const failure = failures.get(request);
    if (failure !== undefined) throw unauthenticated(reply, failure.message);
    const token = request.taskToken;
    if (token !== null) {
      checkRoute(request);
      limit(token, reply);
    }
    done(null, token === null ? body : bounded(request, body, token.grants));
  });
  app.addHook('preHandler', (request, _reply, done) => {
    if (request.taskToken === null) done();
    else checkAddress(backend, request, request.taskToken.grants).then(() => done(), done);
  });
}

function checkRoute({ routeOptions, query }: FastifyRequest): void {
  const declared = routeOptions.config.taskToken;
  if (declared === undefined) throw forbidden('use this route');
  const allowed = [...commonQuery, ...(declared.query ?? [])];
  const other = Object.keys(query ?? {}).find((name) => !allowed.includes(name));
  if (other !== undefined) throw forbidden(`use the parameter ${other}`);
}

/** Refuses a body that is too large for the token's messages, before it is held in memory. */
function bounded({ headers, routeOptions }: FastifyRequest, body: Readable, grants: TaskGrants): Readable {
  const batchBytes = routeOptions.config.taskToken?.takesBatches === true ? BATCH_BYTES_MAX : 0;
  const bytesMax = Math.max(messageBytesOf(grants), batchBytes) + ENVELOPE_BYTES_MAX;
  if (Number(headers['content-length']) > bytesMax) throw tooLarge(grants);
  if (headers['transfer-encoding'] === undefined) return body;
  let received = 0;
  const counter = new Transform({
    transform: (chunk: Buffer, _encoding, done) => {
      received += chunk.length;
      done(received > bytesMax ? tooLarge(grants) : null, chunk);
    },
  });
  // Not `pipeline`, which would destroy the socket before the refusal is sent.
  body.once('error', (error) => counter.destroy(error));
  // The request may be refused before anything reads its body, and an error without a listener ends the process.
  return body.pipe(counter.on('error', () => body.resume()));
}

/** Another task gets the same refusal after the same time, whether or not it exists. */
async function checkAddress(backend: Backend, request: FastifyRequest, grants: TaskGrants): Promise<void> {
  const parts = [request.params, request.query, request.body].filter(isRecord);
  const names = parts.filter((part) => 'task_type' in part || 'name' in part);
  const isOwnName = ({ task_type: type, name }: Readonly<Record<string, unknown>>): boolean =>
    grants.name !== undefined && type === grants.type && name === grants.name;
  const { task_id: id } = request.params as { readonly task_id?: string };
  const isOwn =
    names.every(isOwnName) &&
    (id === undefined ? names.length > 0 : await isOwnId(backend, request, grants, id));
  if (!isOwn) throw new ConclaveError('FORBIDDEN', 'this token is for another task');
}

async function isOwnId(
  backend: Backend,
  request: FastifyRequest,
  grants: TaskGrants,
  id: string,
): Promise<boolean> {
  if (id === grants.id) return true;
  const { queries, replica, reads } = backend;
  const { kept } = queries.cold;
  const look = (): true | undefined => {
    // An id of another chain is refused without a read of the archive.
    if (grants.id !== undefined && chainOf(id) !== chainOf(grants.id)) return undefined;
    const spec = (kept.latest(id) ?? kept.exact(id))?.spec;
    if (spec === undefined) return undefined;
    if (grants.id !== undefined) return spec.id === kept.latest(grants.id)?.spec.id || undefined;
    return (spec.type === grants.type && spec.options?.name === grants.name) || undefined;
  };
  if (isInMemory(replica.state, { id }) && (await queries.cold.completed(look)) === true) return true;
  // This replica may not have the task yet.
  await reads.prepare(request);
  return (await untilTaskFound(backend, request, look)) === true;
}

/** Grants restrict only task tokens, so every other caller has them all. */
export function hasGrant({ taskToken }: FastifyRequest, grant: 'descendants' | 'queued' | 'events'): boolean {
  return taskToken === null || taskToken.grants[grant] === true;
}

/** Throws `FORBIDDEN` for a task token without the grant. */
export function checkGrant(request: FastifyRequest, grant: 'descendants' | 'events'): void {
  if (hasGrant(request, grant)) return;
  throw forbidden(grant === 'events' ? 'listen without the grant events' : `read the output of ${grant}`);
}

/** Throws `FORBIDDEN` for a task token without `context`, to which null would say that there is no actor. */
export function checkContextGrant({ taskToken }: FastifyRequest): void {
  if (taskToken !== null && (taskToken.grants.context ?? false) === false)
    throw forbidden('read the state without the grant context');
}

/** The message as it may be sent: with a task token, checked against its grants and with its `as`, version and `start`. Throws `FORBIDDEN` or `TOO_LARGE`. */
export function permittedMessage({ taskToken }: FastifyRequest, outgoing: MessageRequest): MessageRequest {
  if (taskToken === null) return outgoing;
  const { grants } = taskToken;
  const { id, type: _type, name: _name, message, ...others } = outgoing;
  if (Object.keys(given(others)).length > 0) throw forbidden('send anything but an address and a message');
  const { send = [], start, once = true } = grants;
  const type = isRecord(message) ? message['type'] : undefined;
  if (!send.some((pattern) => matchesType(pattern, type)))
    throw forbidden(
      send.length === 0 ? 'send messages' : `send a message whose type is not ${send.join(' or ')}`,
    );
  const text = message instanceof EncodedValue ? message.text : JSON.stringify(message);
  if (Buffer.byteLength(text) > messageBytesOf(grants)) throw tooLarge(grants);
  // A machine would send its reply to whatever the reference names.
  if (hasReference(message)) throw forbidden('send a reference to a task or actor');
  const as = grants.as === undefined ? undefined : JSON.stringify(grants.as);
  const identified = { ...outgoing, ...given({ as, minVersion: grants.minVersion }) };
  if (start === undefined || id !== undefined) return identified;
  return { ...identified, orStart: start, ...(once && { once }) };
}

function messageBytesOf({ messageBytes = TASK_MESSAGE_BYTES }: TaskGrants): number {
  return messageBytes;
}

function tooLarge(grants: TaskGrants): ConclaveError {
  return new ConclaveError(
    'TOO_LARGE',
    `this token allows messages of at most ${messageBytesOf(grants)} bytes`,
  );
}

function forbidden(action: string): ConclaveError {
  return new ConclaveError('FORBIDDEN', `this task token may not ${action}`);
}
