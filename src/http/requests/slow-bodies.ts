/**
 * Ends the requests whose body has stalled. Node's `requestTimeout` bounds a whole request, and so would cut off a large body on a slow
 * link. Here each request has a credit of time, which its bytes refill up to the amount that it began with. The credit is used up by checks
 * instead of by the clock, so a sender does not pay for a pause of this process.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { BODY_BYTES_PER_SECOND_MIN, REQUEST_RECEIVED_MS, SLOW_REQUEST_POLL_MS } from './limits.ts';

interface Arrival {
  readonly response: ServerResponse;
  bytesRead: number;
  creditMs: number;
}

/** Call before adding other hooks. */
export function watchBodies(app: FastifyInstance, onStalled: (socket: Socket) => void): void {
  const { server } = app;
  const arriving = new Map<IncomingMessage, Arrival>();
  const watch = (request: IncomingMessage, response: ServerResponse): void => {
    const { headers, socket } = request;
    if ((headers['content-length'] ?? headers['transfer-encoding']) === undefined || arriving.has(request))
      return;
    arriving.set(request, { response, bytesRead: socket.bytesRead, creditMs: REQUEST_RECEIVED_MS });
    request.once('end', () => arriving.delete(request));
  };
  // A request with a malformed URL reaches no hook. Only the hook sees the second server that Fastify opens for `localhost`.
  server.prependListener('request', watch);
  app.addHook('onRequest', (request, reply, done) => {
    watch(request.raw, reply.raw);
    done();
  });
  const check = (): void => {
    for (const [request, arrival] of arriving) {
      const { complete, socket } = request;
      if (complete || socket.destroyed) arriving.delete(request);
      // A sender that ignores the refusal must not keep the connection.
      else if (arrival.creditMs < 0) socket.destroy();
      else if (!hasCredit(arrival, socket)) onStalled(socket);
    }
  };
  server.once('listening', () => {
    const timer = setInterval(check, SLOW_REQUEST_POLL_MS).unref();
    server.once('close', () => clearInterval(timer));
  });
}

/** Accounts for one interval. The rest of a body that has been answered already earns nothing. */
function hasCredit(arrival: Arrival, { bytesRead }: Socket): boolean {
  const bytes = arrival.response.writableEnded ? 0 : bytesRead - arrival.bytesRead;
  const earnedMs = (1_000 * bytes) / BODY_BYTES_PER_SECOND_MIN;
  arrival.bytesRead = bytesRead;
  arrival.creditMs = Math.min(REQUEST_RECEIVED_MS, arrival.creditMs + earnedMs - SLOW_REQUEST_POLL_MS);
  return arrival.creditMs >= 0;
}
