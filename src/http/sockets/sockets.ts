/**
 * What every WebSocket of this server has: the way from a request to a socket, and an end when its other side has gone
 * without a word. What is sent over one is for its route to say.
 */
import websocket from '@fastify/websocket';
import type { FastifyInstance, FastifyRequest, RouteShorthandOptions } from 'fastify';
import { invalidField } from '../../domain/model/errors.ts';
import type { Clock } from '../../ports.ts';
import { upgradeAnswers } from '../schemas/openapi.ts';
import { sendProblem } from '../requests/problem.ts';
import { Upgrades } from './upgrades.ts';

/** Close codes that are ours; 4400–4499 as HTTP has them. */
export const closeCodes = {
  goingAway: 1001,
  internal: 1011,
  tryLater: 1013,
  slow: 4408,
  gone: 4410,
} as const;

/** What is used of a WebSocket of `ws`. */
export interface Socket {
  readonly readyState: number;
  readonly OPEN: number;
  /** Bytes that were sent and not taken yet. */
  readonly bufferedAmount: number;
  send(text: string, done?: () => void): void;
  ping(): void;
  close(code: number, reason: string): void;
  terminate(): void;
  on(event: 'pong' | 'close', listen: () => void): unknown;
  once(event: 'close', listen: () => void): unknown;
}

/** Longest message that a listener may send. Such messages are ignored. */
const INBOUND_BYTES_MAX = 1_024;
/** Pings without an answer, after which a socket is ended. */
const UNANSWERED_MAX = 2;
/** A socket that was told to close is ended when its other side has not answered for this long. */
const CLOSE_PATIENCE_MS = 5_000;

export interface SocketRoute extends RouteShorthandOptions {
  readonly url: string;
  /** Said to whoever asks without an upgrade. */
  readonly advice: string;
  /** Takes each new socket, and is closed with the server. */
  readonly sockets: { add(socket: Socket, request: FastifyRequest): void; close(): void };
}

/** Before all other routes. Hooks that were added earlier run before an upgrade. */
export async function addSocketRoutes(
  app: FastifyInstance,
  clock: Clock,
  routes: readonly SocketRoute[],
): Promise<void> {
  const upgrades = new Upgrades(app, clock);
  await app.register(websocket, {
    options: { maxPayload: INBOUND_BYTES_MAX, perMessageDeflate: false },
    // What a listener did wrong has closed its socket already; for anything else this does.
    errorHandler: (_error, socket) => {
      socket.close(closeCodes.internal);
    },
    preClose: (done) => {
      upgrades.close();
      for (const { sockets } of routes) sockets.close();
      done();
    },
  });
  for (const { advice, sockets, schema, ...route } of routes) {
    const refusal = invalidField('upgrade', `must be websocket: ${advice}`);
    app.route({
      ...route,
      method: 'GET',
      schema: { ...schema, response: upgradeAnswers },
      handler: (request, reply) => sendProblem(reply.header('Upgrade', 'websocket'), request, refusal),
      wsHandler: (socket, request) => {
        upgrades.accept(request.raw.socket);
        sockets.add(socket, request);
      },
    });
  }
}

/** The other side of a socket. */
export class Peer {
  readonly #socket: Socket;
  readonly #clock: Clock;
  /** Pings since its last answer. */
  #unanswered = 0;

  constructor(socket: Socket, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
    socket.on('pong', () => {
      this.#unanswered = 0;
    });
  }

  /** Asks whether it is there; ends the socket when the last ones were not answered. */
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
    const timer = this.#clock.setTimeout(() => {
      socket.terminate();
    }, CLOSE_PATIENCE_MS);
    socket.once('close', () => {
      this.#clock.clearTimeout(timer);
    });
  }
}
