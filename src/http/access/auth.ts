/**
 * Authentication and authorization, applied before a request's body is read. Without tokens, local callers may do everything
 * and all others nothing. With tokens, each token has scopes. Public routes declare the scope `open`.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Socket } from 'node:net';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import type { KnownTokens } from './known-tokens.ts';
import { URL_LENGTH_MAX } from '../requests/limits.ts';
import { nonLocalRefusal, type ProxyOptions } from './local-only.ts';
import { isAllowedOrigin } from './origin.ts';
import { HttpError } from '../requests/problem.ts';
import { sessionOf } from './session-cookie.ts';
import type { Session } from './session.ts';
import { identify, type Scope, type TokenEntry } from './tokens.ts';
import { normalizePerson } from '../../lib/parse/name.ts';
import type { Log } from '../../runtime/messaging/log.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The required scope. Default: `read` for GET and HEAD, `admin` for other methods. */
    readonly scope?: Scope | 'open';
    /** A token that has this list needs no scope. The route checks its message with `checkMessageGrant`. */
    readonly grant?: 'send' | 'call';
    /** The response may stay open indefinitely, so it must end with its token or session, like a WebSocket. */
    readonly isStream?: true;
  }
  interface FastifyRequest {
    /** The caller, or null if the server has no tokens or the request has no valid one. */
    identity: TokenEntry | null;
  }
}

export interface Access extends ProxyOptions {
  /** Null if the server has no tokens, in which case it serves only local requests. */
  readonly tokens: KnownTokens | null;
  /** Other origins whose pages may call the API with their own token. */
  readonly origins: readonly string[];
}

/** Public routes that are registered by plugins, and so cannot declare their scope. */
const openPaths = /^\/docs(\/|$)/;

const FOREIGN_ORIGIN =
  'requests from this origin are not allowed: behind a proxy, forward the Host header or set publicUrl (--public-url); for another site, use --cors';

/** The console's files hold no fleet data. They load from any origin, so that the page can show why its requests fail. */
function isConsoleAsset({ routeOptions }: FastifyRequest): boolean {
  return routeOptions.url?.startsWith('/assets/') === true;
}

/** Rejects requests from a disallowed origin or host. Register before CORS, so that only allowed origins get CORS headers. */
export function guardOrigin(app: FastifyInstance, access: Access, log: Log): void {
  let hasWarned = false;
  const { tokens, origins, publicUrl } = access;
  const allowed = publicUrl === null ? origins : [publicUrl.origin, ...origins];
  app.addHook('onRequest', (request, _reply, done) => {
    const { host, origin } = request.headers;
    const refusal = tokens === null ? nonLocalRefusal(request.headers, access) : null;
    if (request.url.length > URL_LENGTH_MAX) {
      done(new HttpError('URL_TOO_LONG', `the URL is longer than ${URL_LENGTH_MAX} characters`));
    } else if (!request.url.startsWith('/')) {
      // An absolute URL, as sent to a proxy, could name a different host than the Host header that is checked.
      done(invalidField('url', 'must be a path'));
    } else if (refusal !== null) {
      done(new ConclaveError('FORBIDDEN', refusal));
    } else if (!isAllowedOrigin(origin, host, allowed) && !isConsoleAsset(request)) {
      if (!hasWarned) log.warn({ origin, host }, FOREIGN_ORIGIN);
      hasWarned = true;
      done(new ConclaveError('FORBIDDEN', FOREIGN_ORIGIN));
    } else done();
  });
}

/** Identifies the caller, then checks the scope. Rate limiting runs between the two, so token guessing is limited too. */
export function guardScopes(app: FastifyInstance, { tokens, publicUrl }: Access): void {
  app.decorateRequest('identity', null);
  if (tokens === null) return;
  app.addHook('onRequest', (request, reply, done) => {
    const { headers, raw } = request;
    const isStream = request.routeOptions.config.isStream === true;
    // The connection is tied to this request's token, so it must not carry another request.
    if (isStream) void reply.header('Connection', 'close');
    const isSocket = headers.upgrade !== undefined || isStream;
    let caller: TokenEntry | null = null;
    // Other schemes belong to a proxy, such as one that asks for Basic authentication.
    if (!/^Bearer\b/i.test(headers.authorization ?? '')) {
      const session = sessionOf(headers, { tokens: tokens.entries, ownOrigin: publicUrl?.origin });
      caller = session?.identity ?? null;
      if (session !== null && isSocket) endWith(session, raw.socket);
    } else {
      const token = bearerOf(request);
      if (token !== null) caller = identify(tokens.entries, token);
    }
    if (caller !== null && isSocket) tokens.endWith(caller, raw.socket);
    request.identity ??= caller;
    done();
  });
  app.addHook('preParsing', (request, reply, _body, done) => {
    const scope = scopeOf(request);
    const { identity } = request;
    const { grant } = request.routeOptions.config;
    // A task token has no scopes, and its own checks.
    if (scope === 'open' || request.taskToken !== null) done();
    else if (identity === null) {
      done(unauthenticated(reply, 'log in, or send a valid token as Authorization: Bearer'));
    } else if (!identity.scopes.includes(scope) && (grant && identity[grant]) === undefined) {
      done(new ConclaveError('FORBIDDEN', `the token of ${identity.name} lacks the scope ${scope}`));
    } else done();
  });
}

/**
 * The name that a request acts under. A token acts under its own name; only an admin token may give another in the body.
 * Throws `FORBIDDEN`, or `INVALID` if there is no name at all.
 */
export function actorOf(
  { identity }: FastifyRequest,
  field: string,
  typed: string | undefined,
  otherwise?: string,
): string {
  const given = typed === undefined ? undefined : normalizePerson(typed);
  if (
    identity !== null &&
    given !== undefined &&
    given !== identity.name &&
    !identity.scopes.includes('admin')
  ) {
    throw new ConclaveError('FORBIDDEN', `${field} must be ${identity.name}, the name of the token`);
  }
  const name = given ?? identity?.name ?? otherwise;
  if (name === undefined) throw invalidField(field, 'is required');
  return name;
}

/** Whether the caller is the named person: the token has that name, or the server has no tokens and trusts local callers. */
export function isOwnWord({ identity }: FastifyRequest, name: string): boolean {
  const caller = identity?.name ?? name;
  return caller === name;
}

/** Sets the header that a 401 must have, and returns the error. */
export function unauthenticated(reply: FastifyReply, message: string): HttpError {
  void reply.header('WWW-Authenticate', 'Bearer realm="conclave"');
  return new HttpError('UNAUTHENTICATED', message);
}

export function scopeOf(request: FastifyRequest): Scope | 'open' {
  const { url, config } = request.routeOptions;
  if (config.scope !== undefined) return config.scope;
  if (url !== undefined && openPaths.test(url)) return 'open';
  return request.method === 'GET' || request.method === 'HEAD' ? 'read' : 'admin';
}

/** Closes a WebSocket when its session expires, because the session is checked only at the upgrade. */
function endWith({ endsAt }: Session, socket: Socket): void {
  const timer = setTimeout(() => {
    socket.destroy();
  }, endsAt - Date.now());
  socket.once('close', () => clearTimeout(timer));
}

export function bearerOf(request: FastifyRequest): string | null {
  return /^Bearer +([\x21-\x7e]+) *$/i.exec(request.headers.authorization ?? '')?.[1] ?? null;
}
