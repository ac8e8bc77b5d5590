/**
 * Cleans up connections that request an upgrade. Node stops tracking them, so neither its timeouts nor closing the server
 * would end one that was rejected, or upgraded on a route without a WebSocket. This class ends them after a short timeout and
 * on shutdown.
 */
import type { Duplex } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import type { Clock, TimerHandle } from '../../ports.ts';

/** A connection that no WebSocket route has accepted by then is destroyed. */
const UPGRADE_PATIENCE_MS = 2_000;

export class Upgrades {
  readonly #clock: Clock;
  readonly #waiting = new Map<Duplex, TimerHandle>();

  constructor({ server }: Pick<FastifyInstance, 'server'>, clock: Clock) {
    this.#clock = clock;
    server.on('upgrade', (_request, socket: Duplex) => this.#hear(socket));
  }

  /** Stops tracking a connection that a WebSocket route now owns. */
  accept(socket: Duplex): void {
    const timer = this.#waiting.get(socket);
    if (timer !== undefined) this.#clock.clearTimeout(timer);
    this.#waiting.delete(socket);
  }

  close(): void {
    for (const socket of this.#waiting.keys()) socket.destroy();
  }

  #hear(socket: Duplex): void {
    const timer = this.#clock.setTimeout(() => {
      socket.destroy();
    }, UPGRADE_PATIENCE_MS);
    this.#waiting.set(socket, timer);
    socket.once('close', () => this.accept(socket));
  }
}
