/** CORS for the allowed origins. Methods and request headers are collected from the routes, so none can be forgotten. */
import cors from '@fastify/cors';
import type { FastifyInstance } from 'fastify';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { REQUEST_ID_HEADER, SEQUENCE_HEADER } from '../requests/headers.ts';

/** Allowed on every route. Tracing libraries add their headers to each request of a page. */
const commonHeaders = ['Authorization', 'Content-Type', REQUEST_ID_HEADER, 'traceparent', 'tracestate'];
const exposedHeaders = ['Location', 'Retry-After', 'WWW-Authenticate', SEQUENCE_HEADER, REQUEST_ID_HEADER];

/** Call before adding routes. */
export async function allowOrigins(app: FastifyInstance, origins: readonly string[]): Promise<void> {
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
      });
    },
  });
}
