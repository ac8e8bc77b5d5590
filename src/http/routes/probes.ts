/**
 * Liveness and readiness probes, which need no token and are not rate-limited, and `/metrics`, which needs the scope `read`
 * and is rate-limited.
 */
import type { FastifyInstance } from 'fastify';
import type { ReadReplica } from '../../runtime/reads/index.ts';
import type { Metrics } from '../metrics/metrics.ts';
import { onlyProblems } from '../schemas/openapi.ts';
import { SHUTTING_DOWN, type Shutdown } from '../shutdown.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';

export interface ProbeSources {
  readonly readReplica: ReadReplica;
  readonly metrics: Pick<Metrics, 'contentType' | 'text'>;
  readonly shutdown: Pick<Shutdown, 'hasBegun'>;
}

const liveness: JsonSchema = {
  type: 'object',
  required: ['status'],
  properties: { status: { type: 'string', description: 'ok, or why the server needs a restart' } },
};
const readiness: JsonSchema = {
  type: 'object',
  required: ['ready', 'reasons'],
  properties: {
    ready: { type: 'boolean', description: 'whether this server should receive requests' },
    reasons: { type: 'array', items: { type: 'string' }, description: 'reasons why it is not ready' },
  },
};
const json = (description: string, schema: JsonSchema): object => ({
  description,
  content: { 'application/json': { schema } },
});

export function addProbes(app: FastifyInstance, health: ProbeSources): void {
  app.get(
    '/healthz',
    {
      config: { scope: 'open', rateLimit: false },
      schema: {
        operationId: 'isAlive',
        tags: ['probes'],
        summary: 'The process lives, and has not given up following the ledger',
        security: [],
        response: {
          200: json('alive', liveness),
          503: json('needs a restart', liveness),
          ...onlyProblems(400, 403, 414),
        },
      },
    },
    (_request, reply) => {
      // Such a server reads nothing more, so it would not notice that the ledger has been repaired or restored.
      if (health.readReplica.brokenBy === null) return reply.send({ status: 'ok' });
      return reply.code(503).send({ status: 'the ledger cannot be followed any more' });
    },
  );
  app.get(
    '/readyz',
    {
      config: { scope: 'open', rateLimit: false },
      schema: {
        operationId: 'isReady',
        tags: ['probes'],
        summary: 'The server is connected, has read the ledger, and is not shutting down',
        security: [],
        response: {
          200: json('ready', readiness),
          503: json('not ready', readiness),
          ...onlyProblems(400, 403, 414),
        },
      },
    },
    (_request, reply) => {
      const reasons = reasonsOf(health);
      return reply.code(reasons.length === 0 ? 200 : 503).send({ ready: reasons.length === 0, reasons });
    },
  );
  addMetrics(app, health);
}

function addMetrics(app: FastifyInstance, { metrics }: ProbeSources): void {
  app.get(
    '/metrics',
    {
      config: { scope: 'read' },
      schema: {
        operationId: 'getMetrics',
        tags: ['probes'],
        summary: 'Figures for Prometheus',
        response: {
          200: { description: 'text', content: { 'text/plain': { schema: { type: 'string' } } } },
          ...onlyProblems(400, 401, 403, 414, 429),
        },
      },
      // Problem documents are still sent as JSON.
      serializerCompiler: () => (body) => (typeof body === 'string' ? body : JSON.stringify(body)),
    },
    async (_request, reply) => reply.type(metrics.contentType).send(await metrics.text()),
  );
}

/** Reasons for not being ready, root cause first. */
function reasonsOf({ readReplica, shutdown }: ProbeSources): string[] {
  const { cutOffBy, isCaughtUp } = readReplica;
  return [
    ...(shutdown.hasBegun ? [SHUTTING_DOWN] : []),
    ...(cutOffBy === null ? [] : [cutOffBy]),
    ...(isCaughtUp ? [] : ['the ledger has not been read to its end yet']),
  ];
}
