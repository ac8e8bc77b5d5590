/** Shared by all WebSocket routes: the upgrade, and closing sockets whose peer has vanished. Each route decides what it sends. */
import websocket from '@fastify/websocket';
import type { FastifyInstance, FastifyRequest, RouteShorthandOptions } from 'fastify';
import { invalidField } from '../../domain/base/errors.ts';
import type { Clock } from '../../ports.ts';
import { upgradeAnswers } from '../schemas/openapi.ts';
import { sendProblem } from '../requests/problem.ts';
import { Upgrades } from './upgrades.ts';
import type { Log } from '../../runtime/messaging/log.ts';

/** WebSocket close codes. Those from 4400 to 4499 mirror HTTP statuses. */
export const closeCodes = {
  goingAway: 1001,
  internal: 1011,
  tryLater: 1013,
  slow: 4408,
  gone: 4410,
} as const;

/** The part of a `ws` WebSocket that is used here. */
export interface Socket {
  readonly readyState: number;
  readonly OPEN: number;
  /** Bytes queued for sending. */
  readonly bufferedAmount: number;
  send(text: string, done?: () => void): void;
  ping(): void;
  close(code: number, reason: string): void;
  terminate(): void;
  on(event: 'pong' | 'close', listen: () => void): unknown;
  once(event: 'close', listen: () => void): unknown;
}

/** Longest message that a client may send. Inbound messages are ignored. */
const INBOUND_BYTES_MAX = 1_024;
/** A socket is terminated after this many unanswered pings. */
const UNANSWERED_MAX = 2;
/** A socket is terminated if its peer does not complete the close handshake within this time. */
const CLOSE_PATIENCE_MS = 5_000;

export interface SocketRoute extends RouteShorthandOptions {
  readonly url: string;
  /** Included in the error for a request without an upgrade. */
  readonly advice: string;
  /** Receives each new socket, and is closed with the server. */
  readonly sockets: { add(socket: Socket, request: FastifyRequest): void; close(): void };
}

/** Call before adding other routes. Hooks that were added earlier run before an upgrade. */
export async function addSocketRoutes(
  app: FastifyInstance,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  routes: readonly SocketRoute[],
): Promise<void> {
  const upgrades = new Upgrades(app, clock);
  await app.register(websocket, {
    options: { maxPayload: INBOUND_BYTES_MAX, perMessageDeflate: false },
    // A client's protocol error has already closed its socket; this covers all other errors.
    errorHandler: (_error, socket) => socket.close(closeCodes.internal),
    preClose: (done) => {
      upgrades.close();
      for (const { sockets } of routes) sockets.close();
      done();
    },
  });
  let hasWarned = false;
  for (const { advice, sockets, schema, ...route } of routes) {
    const refusal = invalidField('upgrade', `must be websocket: ${advice}`);
    app.route({
      ...route,
      method: 'GET',
      schema: { ...schema, response: upgradeAnswers },
      handler: (request, reply) => {
        if (!hasWarned && request.headers['sec-websocket-key'] !== undefined) {
          hasWarned = true;
          log.warn(
            { path: route.url },
            'a proxy removed the Upgrade header of a WebSocket request: make it forward Upgrade and Connection',
          );
        }
        return sendProblem(reply.header('Upgrade', 'websocket'), request, refusal);
      },
      wsHandler: (socket, request) => {
        upgrades.accept(request.raw.socket);
        sockets.add(socket, request);
      },
    });
  }
}

/** Liveness checks and graceful close for one socket. */
export class Peer {
  readonly #socket: Socket;
  readonly #clock: Clock;
  /** Pings sent since the last pong. */
  #unanswered = 0;

  constructor(socket: Socket, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
    socket.on('pong', () => {
      this.#unanswered = 0;
    });
  }

  /** Sends a ping, or terminates the socket if too many are unanswered. */
  ping(): void {
    const socket = this.#socket;
    if (this.#unanswered >= UNANSWERED_MAX) {
      socket.terminate();
      return;
    }
    this.#unanswered += 1;
    if (socket.readyState === socket.OPEN) socket.ping();
  }

  close(code: number, reason: string): void {
    const socket = this.#socket;
    socket.close(code, reason);
    const timer = this.#clock.setTimeout(() => socket.terminate(), CLOSE_PATIENCE_MS);
    socket.once('close', () => this.#clock.clearTimeout(timer));
  }
}
