/**
 * Who may do what: the checks that every request passes before anything is read of it. Without tokens everybody on
 * this machine may do everything, and nobody else; with tokens each has scopes. What is open to all says so itself.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Socket } from 'node:net';
import { ConclaveError, invalidField } from '../../domain/model/errors.ts';
import type { KnownTokens } from './known-tokens.ts';
import { URL_LENGTH_MAX } from '../requests/limits.ts';
import { nonLocalRefusal, type ProxyOptions } from './local-only.ts';
import { isAllowedOrigin } from './origin.ts';
import { HttpError } from '../requests/problem.ts';
import { sessionOf } from './session-cookie.ts';
import type { Session } from './session.ts';
import { identify, type Identity, type Scope, type TokenEntry } from './tokens.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** What a token needs. Not said: `read` to look, `admin` for anything else. */
    readonly scope?: Scope | 'open';
  }
  interface FastifyRequest {
    /** Who calls; null where there are no tokens, or none was sent that is known. */
    identity: Identity | null;
  }
}

export interface Access extends ProxyOptions {
  /** Null: there are none, and only this machine is served. */
  readonly tokens: KnownTokens | null;
  /** Origins of foreign pages that may call, with a token of their own. */
  readonly origins: readonly string[];
}

/** Pages that come from plugins, which cannot say it themselves. */
const openPaths = /^\/docs(\/|$)/;

/** Refuses what comes from elsewhere than it may. Before CORS, whose answers are for those who may. */
export function guardOrigin(app: FastifyInstance, access: Access): void {
  const { tokens, origins, publicUrl } = access;
  const allowed = publicUrl === null ? origins : [publicUrl.origin, ...origins];
  app.addHook('onRequest', (request, _reply, done) => {
    const { host, origin } = request.headers;
    const refusal = tokens === null ? nonLocalRefusal(request.headers, access) : null;
    if (request.url.length > URL_LENGTH_MAX) {
      done(new HttpError('URL_TOO_LONG', `a URL has at most ${URL_LENGTH_MAX} characters`));
    } else if (!request.url.startsWith('/')) {
      // As to a proxy; the host in it would be another than the one that is looked at.
      done(invalidField('url', 'must be a path'));
    } else if (refusal !== null) {
      done(new ConclaveError('FORBIDDEN', refusal));
    } else if (!isAllowedOrigin(origin, host, allowed)) {
      done(new ConclaveError('FORBIDDEN', 'pages of that origin may not call this server'));
    } else done();
  });
}

/** Finds out who calls, then refuses who may not. Rates are limited between the two: guessing is counted too. */
export function guardScopes(app: FastifyInstance, { tokens, publicUrl }: Access): void {
  app.decorateRequest('identity', null);
  if (tokens === null) return;
  app.addHook('onRequest', (request, _reply, done) => {
    const { headers, raw } = request;
    const isSocket = headers.upgrade !== undefined;
    let caller: TokenEntry | null = null;
    if (headers.authorization === undefined) {
      const session = sessionOf(headers, { tokens: tokens.entries, ownOrigin: publicUrl?.origin });
      caller = session?.identity ?? null;
      if (session !== null && isSocket) endWith(session, raw.socket);
    } else {
      const token = bearerOf(request);
      if (token !== null) caller = identify(tokens.entries, token);
    }
    if (caller !== null && isSocket) tokens.endWith(caller, raw.socket);
    request.identity = caller;
    done();
  });
  app.addHook('preParsing', (request, reply, _body, done) => {
    const scope = scopeOf(request);
    const { identity } = request;
    if (scope === 'open') done();
    else if (identity === null) {
      void reply.header('WWW-Authenticate', 'Bearer realm="conclave"');
      done(
        new HttpError(
          'UNAUTHENTICATED',
          'log in, or send Authorization: Bearer and a token that this server knows',
        ),
      );
    } else if (!identity.scopes.includes(scope)) {
      done(new ConclaveError('FORBIDDEN', `the token of ${identity.name} lacks the scope ${scope}`));
    } else done();
  });
}

/**
 * The name to act under, for a body that may say one: a token acts under its own, unless it is an admin's. Throws
 * `FORBIDDEN`, or `INVALID` when there is no name at all.
 */
export function actorOf(
  { identity }: FastifyRequest,
  field: string,
  given: string | undefined,
  otherwise?: string,
): string {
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

/**
 * Whether this is a person's own word: their token calls, or, where there are no tokens, somebody on this machine, who is
 * believed.
 */
export function isOwnWord({ identity }: FastifyRequest, name: string): boolean {
  const caller = identity?.name ?? name;
  return caller === name;
}

function scopeOf(request: FastifyRequest): Scope | 'open' {
  const { url, config } = request.routeOptions;
  if (config.scope !== undefined) return config.scope;
  if (url !== undefined && openPaths.test(url)) return 'open';
  return request.method === 'GET' || request.method === 'HEAD' ? 'read' : 'admin';
}

/** A WebSocket is asked for its session once, and would outlive it. */
function endWith({ endsAt }: Session, socket: Socket): void {
  const timer = setTimeout(() => {
    socket.destroy();
  }, endsAt - Date.now());
  socket.once('close', () => {
    clearTimeout(timer);
  });
}

function bearerOf(request: FastifyRequest): string | null {
  return /^Bearer +([\x21-\x7e]+) *$/i.exec(request.headers.authorization ?? '')?.[1] ?? null;
}
