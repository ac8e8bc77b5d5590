/**
 * Assembles the Fastify application's plugins, checks and routes. A request passes through, in order: id and log line, origin,
 * CORS, caller, shutdown, rate limit, scope, body, schema, route.
 */
import helmet from '@fastify/helmet';
import Fastify, { type FastifyError, type FastifyInstance, type FastifyRequest } from 'fastify';
import type { Socket } from 'node:net';
import { guardOrigin, guardScopes, type Access } from './access/auth.ts';
import { guardTaskTokens } from './access/task-access.ts';
import { kindOfRequest } from './access/task-limits.ts';
import type { TaskTokens } from './access/task-tokens.ts';
import { errorFor } from './access/task-views.ts';
import type { AuditLog } from './audit/audit-log.ts';
import { auditRequests, auditUnparsed } from './audit/request-audit.ts';
import type { Backend } from './backend.ts';
import { serveConsole } from './console.ts';
import { REQUEST_ID_HEADER, SEQUENCE_HEADER } from './requests/headers.ts';
import {
  BODY_BYTES_MAX,
  CONNECTIONS_MAX,
  HEADER_BYTES_MAX,
  KEEP_ALIVE_MS,
  PROXY_HEADER_BYTES_MAX,
  REQUEST_RECEIVED_MS,
  SLOW_REQUEST_POLL_MS,
  URL_LENGTH_MAX,
  RATED_CLIENTS_MAX,
  BODY_BYTES_PER_SECOND_MIN,
  SUBMIT_BYTES_MAX,
} from './requests/limits.ts';
import type { Metrics } from './metrics/metrics.ts';
import { entryIn } from './schemas/moment-query.ts';
import { describeApi } from './schemas/openapi.ts';
import { RateLimit, documentOf, HttpError, PROBLEM_TYPE, sendProblem } from './requests/problem.ts';
import { publishBelow, withoutPublicPath } from './access/public-url.ts';
import { lineUp, requestIdOf } from './requests/request-line.ts';
import { addHistoryRoutes } from './routes/history.ts';
import { addMachineRoutes } from './routes/machines.ts';
import { addMcpRoute } from './routes/mcp.ts';
import { addOperationRoutes } from './routes/operations.ts';
import { addOutputRoutes } from './routes/output.ts';
import { addProbes } from './routes/probes.ts';
import { addSessionRoutes } from './routes/session.ts';
import { addTurnRoutes } from './routes/turns.ts';
import { addSnapshotRoutes } from './routes/snapshots.ts';
import { addTaskTokenRoute } from './routes/task-tokens.ts';
import type { Shutdown } from './shutdown.ts';
import { addSocketRoutes, type SocketRoute } from './sockets/sockets.ts';
import { refuseUnknownRoutes } from './requests/unknown-route.ts';
import { compileCheck, readJsonOnly } from './schemas/validation.ts';
import type { JsonSchema } from '../wire/validation/naming.ts';
import type { Bus } from '../ports.ts';
import { ElectionWatch } from '../runtime/reads/index.ts';
import type { Subjects } from '../wire/subjects.ts';
import type { EventLog } from './events/event-log.ts';
import { eventsRoute, type EventsOptions, type SocketCounts } from './events/event-socket.ts';
import { overviewRoute, type LiveOptions } from './live/overview-socket.ts';
import { recentRoute } from './live/recent-socket.ts';
import rateLimit from '@fastify/rate-limit';
import cors from '@fastify/cors';
import { watchBodies } from './requests/slow-bodies.ts';
import { BodyThread } from './requests/body-thread.ts';
import { ConclaveError, errorOf, namingFleet, problemOf } from '../domain/base/errors.ts';

/** Security headers for responses that bypass the hooks. */
const bare = {
  'X-Content-Type-Options': 'nosniff',
  'Content-Security-Policy': "default-src 'self'",
  'X-Frame-Options': 'SAMEORIGIN',
  'Referrer-Policy': 'no-referrer',
};

export interface AppOptions extends Access, LiveSources {
  readonly backend: Backend;
  readonly audit: AuditLog | null;
  readonly taskTokens: TaskTokens;
  readonly requestsPerSecond: number;
  readonly visitorRequestsPerSecond: number;
  readonly taskRequestsPerSecond: number;
  readonly taskStreamShare: number;
  readonly metrics: Metrics;
  readonly shutdown: Shutdown;
}

/** The application with its limits on connections, and without hooks or routes. */
function emptyApp(options: AppOptions): FastifyInstance {
  const { publicUrl, audit } = options;
  const app = Fastify({
    bodyLimit: BODY_BYTES_MAX,
    http: {
      maxHeaderSize: headerBytesOf(options),
      headersTimeout: REQUEST_RECEIVED_MS,
      connectionsCheckingInterval: SLOW_REQUEST_POLL_MS,
    },
    // The length of ids is limited by their schemas instead.
    routerOptions: { maxParamLength: URL_LENGTH_MAX },
    // The time of the largest body at the lowest rate. `watchBodies` ends a stalled one much sooner.
    requestTimeout: REQUEST_RECEIVED_MS + (1_000 * SUBMIT_BYTES_MAX) / BODY_BYTES_PER_SECOND_MIN,
    keepAliveTimeout: KEEP_ALIVE_MS,
    forceCloseConnections: true,
    return503OnClosing: false,
    rewriteUrl: ({ url = '/' }) => (publicUrl === null ? url : withoutPublicPath(url, publicUrl)),
    genReqId: requestIdOf,
    requestIdHeader: false,
    clientErrorHandler: (error, socket) => refuseGarbled(error, socket, options),
    frameworkErrors: (error, request, reply) => {
      // Hooks do not run for framework errors.
      auditUnparsed(audit, request.socket, documentOf(error, request.id));
      void sendProblem(reply.headers({ ...bare, [REQUEST_ID_HEADER]: request.id }), request, error);
    },
  });
  app.server.maxConnections = CONNECTIONS_MAX;
  return app;
}

function headerBytesOf({ signIn }: Access): number {
  return signIn === null ? HEADER_BYTES_MAX : PROXY_HEADER_BYTES_MAX;
}

export async function buildApp(options: AppOptions): Promise<FastifyInstance> {
  const { log, publicUrl, audit } = options;
  const app = emptyApp(options);
  watchBodies(app, (socket) => refuseGarbled(new Error('the body has stalled'), socket, options));
  app.setValidatorCompiler(compileCheck);
  app.setSerializerCompiler(() => (value) => JSON.stringify(value));
  app.setErrorHandler<FastifyError>((error, request, reply) => {
    // A page with a task token learns nothing about the fleet.
    const isMissing =
      error instanceof ConclaveError &&
      error.code === 'NOT_FOUND' &&
      !request.is404 &&
      request.taskToken === null;
    const shown = isMissing ? errorOf(namingFleet(problemOf(error), options.subjects.fleet)) : error;
    const sent = sendProblem(reply, request, errorFor(request, shown));
    if (sent.statusCode === 500)
      log.error({ err: error, request: request.id }, 'unexpected error in a request');
    return sent;
  });
  const bodies = new BodyThread(options.clock);
  app.addHook('onClose', () => bodies.close());
  readJsonOnly(app, (body) => bodies.parse(body));
  lineUp(app, options);
  if (audit !== null) auditRequests(app, audit);
  await guard(app, options);
  options.shutdown.track(app);
  refuseUnknownRoutes(app);
  await describeApi(app, { hasTokens: options.tokens !== null, path: publicUrl?.path ?? '' });
  if (publicUrl !== null && publicUrl.path !== '') publishBelow(app, publicUrl.path);
  // Register these first: the WebSocket plugin rejects upgrades only on routes that are added after it.
  await addSocketRoutes(app, options, liveRoutes(options));
  addRoutes(app, options);
  addProbes(app, options);
  await serveConsole(app, (request) => {
    const mayLook = options.tokens === null || request.identity?.scopes.includes('read') === true;
    options.backend.past.prepare(mayLook ? entryIn(request.query) : null);
  });
  return app;
}

async function guard(app: FastifyInstance, options: AppOptions): Promise<void> {
  await app.register(helmet, {
    contentSecurityPolicy: {
      // This server has no TLS, so upgrading requests to HTTPS would break them.
      directives: { upgradeInsecureRequests: null },
    },
    // HSTS is left to the proxy that terminates TLS.
    strictTransportSecurity: false,
  });
  // After helmet, so that refusals have the security headers too.
  guardOrigin(app, options, options.log);
  if (options.origins.length > 0) await allowOrigins(app, options.origins);
  guardTaskTokens(app, options.taskTokens, options.backend, options.taskRequestsPerSecond);
  guardScopes(app, options);
  await limitRate(app, options);
}

function addRoutes(app: FastifyInstance, options: AppOptions): void {
  const { backend, tokens, taskTokens } = options;
  addMachineRoutes(app, backend);
  addOperationRoutes(app, backend);
  addOutputRoutes(app, backend, options);
  addTurnRoutes(app, backend);
  addSnapshotRoutes(app, backend, options);
  addHistoryRoutes(app, backend);
  addSessionRoutes(app, tokens, backend);
  addTaskTokenRoute(app, taskTokens);
  addMcpRoute(app, backend, options.audit);
}

/** Answers input that cannot be parsed as HTTP. There is no reply object, so it writes to the socket. */
function refuseGarbled(error: Error & { readonly code?: string }, socket: Socket, options: AppOptions): void {
  // A browser opens spare connections, and would take a response on one as the answer to its next request.
  if (error.code === 'ECONNRESET' || !socket.writable || socket.bytesRead === 0) {
    socket.destroy();
    return;
  }
  const isTooLarge = error.code === 'HPE_HEADER_OVERFLOW';
  const cause = isTooLarge
    ? new HttpError('HEADERS_TOO_LARGE', `the URL and headers exceed ${headerBytesOf(options)} bytes`)
    : Object.assign(new Error('the request is not valid HTTP, or arrived too slowly'), { statusCode: 400 });
  const document = documentOf(cause, requestIdOf({ headers: {} }));
  auditUnparsed(options.audit, socket, document);
  const body = JSON.stringify(document);
  const head = [
    `HTTP/1.1 ${document.status} ${document.title}`,
    `Content-Type: ${PROBLEM_TYPE}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    ...Object.entries(bare).map(([name, value]) => `${name}: ${value}`),
    'Connection: close',
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`);
}

// CORS for the allowed origins. Methods and request headers are collected from the routes, so none can be forgotten.

/** Allowed on every route. Tracing libraries add their headers to each request of a page. */
const commonHeaders = ['Authorization', 'Content-Type', REQUEST_ID_HEADER, 'traceparent', 'tracestate'];
const exposedHeaders = ['Location', 'Retry-After', 'WWW-Authenticate', SEQUENCE_HEADER, REQUEST_ID_HEADER];

/** How long a browser may reuse a preflight, which would otherwise precede most messages of a page. */
const PREFLIGHT_SECONDS = 600;

/** Call before adding routes. */
async function allowOrigins(app: FastifyInstance, origins: readonly string[]): Promise<void> {
  const methods = new Set<string>();
  const headers = new Set(commonHeaders);
  app.addHook('onRoute', ({ method, schema }) => {
    for (const each of [method].flat()) methods.add(each);
    const declared = (schema?.headers as JsonSchema | undefined)?.properties ?? {};
    for (const name of Object.keys(declared)) headers.add(name);
  });
  await app.register(cors, {
    delegator: (_request, done) => {
      done(null, {
        origin: [...origins],
        methods: [...methods],
        allowedHeaders: [...headers],
        exposedHeaders,
        maxAge: PREFLIGHT_SECONDS,
      });
    },
  });
}

/** Limits requests per second for each client, identified by its token's visitor or name, or else by IP address. Call before adding routes. */
async function limitRate(app: FastifyInstance, options: AppOptions): Promise<void> {
  const { requestsPerSecond: perSecond, visitorRequestsPerSecond } = options;
  await app.register(rateLimit, {
    max: ({ taskToken }) => (taskToken === null ? perSecond : visitorRequestsPerSecond),
    timeWindow: 1_000,
    cache: RATED_CLIENTS_MAX,
    keyGenerator: (request) => {
      const { taskToken, identity, ip } = request;
      if (taskToken !== null) return `${kindOfRequest(request)} by ${taskToken.visitor}`;
      return identity === null ? `at ${ip}` : `of ${identity.name}`;
    },
    errorResponseBuilder: (request, { max }) => rateExceeded(request, max),
  });
  const count = app.createRateLimit();
  app.decorate('limitClient', async (request: FastifyRequest) => {
    const rate = await count(request);
    if (!rate.isAllowed && rate.isExceeded) throw rateExceeded(request, rate.max);
  });
}

function rateExceeded({ taskToken }: FastifyRequest, max: number): RateLimit {
  return new RateLimit(max, `per ${taskToken === null ? 'client' : 'visitor'}`);
}

/** Assembles the server's WebSocket routes: the overview, recent activity, and events. */
interface LiveSources extends LiveOptions {
  readonly bus: Bus;
  readonly subjects: Subjects;
  readonly events: EventLog;
  readonly counts: SocketCounts;
}

function liveRoutes(sources: LiveSources & Pick<AppOptions, 'backend'>): SocketRoute[] {
  const { readReplica, events, backend } = sources;
  const onNews: EventsOptions['onNews'] = (listen) =>
    new ElectionWatch({
      ...sources,
      rejections: readReplica.rejections,
      term: () => readReplica.state.term,
      onNews: (news) => {
        readReplica.recordElectionNews(news);
        listen(news);
      },
    });
  const barrier: EventsOptions['barrier'] = (request) => backend.writes.barrier(request);
  return [
    overviewRoute(sources),
    recentRoute(sources),
    eventsRoute({ ...sources, log: events, onNews, barrier }),
  ];
}
