/** Gives each write, and each request that is refused with a status from 400 to 499, one line in the audit log. */
import type { Socket } from 'node:net';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { isRecord } from '../../domain/base/fields.ts';
import { PageLimit } from '../requests/problem.ts';
import type { ProblemDocument } from '../requests/problem.ts';
import type { AuditLog } from './audit-log.ts';
import { callerOf, pathOf, targetOf } from './audited-fields.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The method does not tell whether a request writes, so the route audits its writes itself. */
    readonly auditsOwnWrites?: true;
  }
}

interface Draft {
  /** Read on arrival, since a closed socket has none. */
  readonly address: string | null;
  response?: Readonly<Record<string, unknown>>;
  isRateRefusal?: boolean;
}

const readMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);
/** Connections with an unanswered request. If one breaks, that request gets the line. */
const busySockets = new WeakSet<Socket>();

/** Call before adding any hook that refuses requests. */
export function auditRequests(app: FastifyInstance, audit: AuditLog): void {
  const drafts = new WeakMap<FastifyRequest, Draft>();
  app.addHook('onRequest', (request, _reply, done) => {
    drafts.set(request, { address: request.socket.remoteAddress ?? null });
    busySockets.add(request.socket);
    done();
  });
  app.addHook('onError', (request, _reply, error, done) => {
    const draft = drafts.get(request);
    if (draft !== undefined) draft.isRateRefusal = error instanceof PageLimit;
    done();
  });
  app.addHook('preSerialization', (request, _reply, response, done) => {
    const draft = drafts.get(request);
    if (draft !== undefined && isRecord(response)) draft.response = response;
    done(null, response);
  });
  // Unlike `onResponse`, this hook also runs for a client that has sent its write and hung up.
  app.addHook('onSend', (request, { statusCode: status }, _payload, done) => {
    const draft = drafts.get(request);
    drafts.delete(request);
    busySockets.delete(request.socket);
    if (draft !== undefined && isAudited(request, status)) record(audit, request, status, draft);
    done();
  });
  app.addHook('onClose', (_app, done) => {
    audit.flush();
    done();
  });
}

function isAudited({ method, routeOptions }: FastifyRequest, status: number): boolean {
  if (readMethods.has(method)) return status >= 400 && status < 500;
  return status >= 400 || routeOptions.config.auditsOwnWrites !== true;
}

function record(audit: AuditLog, request: FastifyRequest, status: number, draft: Draft): void {
  const caller = callerOf(request, draft.address);
  if (draft.isRateRefusal === true) {
    audit.countRateRefusal(caller);
    return;
  }
  const { code, results } = draft.response ?? {};
  audit.write({
    ...caller,
    action: request.routeOptions.schema?.operationId ?? null,
    method: request.method,
    path: pathOf(request),
    target: targetOf(request, draft.response),
    status,
    ...(Array.isArray(results) && { statuses: results.filter(isRecord).map((each) => each['status']) }),
    outcome: status < 400 ? 'ok' : typeof code === 'string' ? code : 'INVALID',
  });
}

/** For a request whose head or URL cannot be parsed, which reaches no hook. */
export function auditUnparsed(
  audit: AuditLog | null,
  socket: Socket,
  { status, code }: ProblemDocument,
): void {
  if (busySockets.has(socket)) return;
  audit?.write({
    who: null,
    via: null,
    address: socket.remoteAddress ?? null,
    action: null,
    status,
    outcome: code,
  });
}
