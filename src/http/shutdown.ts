/** Graceful shutdown: readiness fails, new requests are refused, and requests in flight get their answer. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../domain/base/errors.ts';
import type { Clock, Subscription } from '../ports.ts';
import { SHUTDOWN_FLUSH_MS, SHUTDOWN_GRACE_MS } from './requests/limits.ts';

export const SHUTTING_DOWN = 'the server is shutting down';

/** Probes are answered until the listener closes. */
const probes: ReadonlySet<string | undefined> = new Set(['/healthz', '/readyz']);

export class Shutdown {
  readonly #clock: Clock;
  readonly #deadlineListeners = new Set<() => void>();
  readonly #beginListeners = new Set<() => void>();
  #inFlight = 0;
  #onIdle: (() => void) | null = null;
  #hasBegun = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** Counts the requests of `app`, and refuses those that arrive during the shutdown. Call before adding routes. */
  track(app: FastifyInstance): void {
    app.addHook('onRequest', (request, reply, done) => {
      if (probes.has(request.routeOptions.url)) {
        done();
      } else if (this.#hasBegun) {
        done(new ConclaveError('CLOSED', `${SHUTTING_DOWN}; the request was not applied, so retry it`));
      } else {
        // A WebSocket has no response to wait for. It is closed with the listener.
        if (request.headers.upgrade === undefined) {
          this.#inFlight += 1;
          reply.raw.once('close', () => this.#finished());
        }
        done();
      }
    });
    app.addHook('onSend', (_request, reply, _payload, done) => {
      if (this.#hasBegun) void reply.header('Connection', 'close');
      done();
    });
  }

  /** For responses that would never finish by themselves. */
  onBegin(listen: () => void): Subscription {
    this.#beginListeners.add(listen);
    return { close: () => this.#beginListeners.delete(listen) };
  }

  /** `listen` runs when the grace period ends with requests still in flight. It must make them answer at once. */
  onDeadline(listen: () => void): Subscription {
    this.#deadlineListeners.add(listen);
    return { close: () => this.#deadlineListeners.delete(listen) };
  }

  /** Resolves when no request is in flight, or with the number of those that did not finish in time. */
  async drain(): Promise<number> {
    this.#hasBegun = true;
    for (const listen of this.#beginListeners) listen();
    await this.#idleWithin(SHUTDOWN_GRACE_MS);
    if (this.#inFlight > 0) for (const listen of this.#deadlineListeners) listen();
    await this.#idleWithin(SHUTDOWN_FLUSH_MS);
    return this.#inFlight;
  }

  #finished(): void {
    this.#inFlight -= 1;
    if (this.#inFlight === 0) this.#onIdle?.();
  }

  #idleWithin(ms: number): Promise<void> {
    if (this.#inFlight === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(resolve, ms);
      this.#onIdle = () => {
        this.#clock.clearTimeout(timer);
        resolve();
      };
    });
  }
}
