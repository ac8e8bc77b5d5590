/**
 * Restarts the nats-server of `conclave up` when it dies, with the same port and data, so that agents reconnect by themselves.
 * If the server keeps dying, the command fails.
 */
import { backoffMs } from '../../lib/backoff.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { PrivateServer, ServerDeath } from '../../nats/server/private-server.ts';
import { realRandom } from '../../nats/random.ts';
import { printItem } from '../output/terminal.ts';

/** Limit on consecutive restarts. The count resets once the server has run for `STEADY_MS`. */
const DEATHS_MAX = 5;
const STEADY_MS = 60_000;
const PAUSE = { baseMs: 500, maxMs: 5_000 };

export class ServerGuard {
  readonly #server: PrivateServer;
  readonly #isJson: boolean;
  /** Rejects when the guard gives up. */
  readonly #lost: Promise<never>;
  #giveUp!: (error: Error) => void;
  #deaths = 0;
  #diedAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;
  /** A restart in progress, which `close` waits for. */
  #starting: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(server: PrivateServer, isJson: boolean) {
    this.#server = server;
    this.#isJson = isJson;
    this.#lost = new Promise((_, reject) => (this.#giveUp = reject));
    // Avoid an unhandled rejection while nothing awaits the promise.
    this.#lost.catch(() => undefined);
    server.onDeath((death) => this.#died(death));
  }

  /** The work's result. Throws `NATS_SERVER_FAILED` if the guard gives up first. */
  or<T>(work: Promise<T>): Promise<T> {
    return Promise.race([work, this.#lost]);
  }

  /** Stops restarting the server. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#starting;
  }

  #died({ pid, how, lastWords }: ServerDeath): void {
    if (this.#isClosed) return;
    const end = `the nats-server (process ${pid}) has ended: ${how}`;
    const isLast = this.#count() > DEATHS_MAX;
    printItem(this.#isJson, { kind: 'server.ended', pid, how, lastWords }, () => {
      const next = isLast ? 'It will not be restarted' : 'Restarting it with its data';
      return [`${end}. ${next}. Its last output:`, ...lastWords.map((line) => `  ${line}`)];
    });
    if (isLast) this.#fail(end);
    else this.#startLater();
  }

  #count(): number {
    const now = performance.now();
    this.#deaths = now - this.#diedAt < STEADY_MS ? this.#deaths + 1 : 1;
    this.#diedAt = now;
    return this.#deaths;
  }

  #startLater(): void {
    const failures = this.#deaths - 1;
    const pauseMs = failures === 0 ? 0 : backoffMs({ ...PAUSE, failures, randomness: realRandom.next() });
    this.#timer = setTimeout(() => {
      this.#starting = this.#start();
    }, pauseMs);
  }

  async #start(): Promise<void> {
    try {
      await this.#server.restart();
    } catch (error) {
      const reason = errorMessage(error);
      if (this.#isClosed) return;
      if (this.#count() > DEATHS_MAX) this.#fail(reason);
      else this.#startLater();
      return;
    }
    const { pid, url } = this.#server;
    printItem(this.#isJson, { kind: 'server.started', pid, url }, () => {
      return `the nats-server runs again at ${url} (process ${pid})`;
    });
  }

  #fail(reason: string): void {
    const message = `the nats-server keeps exiting (${reason}); its data in --dir is kept`;
    this.#giveUp(new ConclaveError('NATS_SERVER_FAILED', message));
  }
}
