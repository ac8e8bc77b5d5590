/**
 * Starts the nats-server of `conclave up` again when it dies, on the same port and data: agents come back to it by themselves.
 * One that does not stay up is given up, and the fleet with it.
 */
import { backoffMs } from '../../lib/backoff.ts';
import { ConclaveError } from '../../domain/model/errors.ts';
import type { PrivateServer, ServerDeath } from '../../nats/server/private-server.ts';
import { realRandom } from '../../nats/random.ts';
import { printItem } from '../output/output.ts';

/** Deaths in a row, each within so long after the one before. */
const DEATHS_MAX = 5;
const STEADY_MS = 60_000;
const PAUSE = { baseMs: 500, maxMs: 5_000 };

export class ServerGuard {
  readonly #server: PrivateServer;
  readonly #isJson: boolean;
  /** Rejects when the server is given up. */
  readonly #lost: Promise<never>;
  #giveUp!: (error: Error) => void;
  #deaths = 0;
  #diedAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;
  /** A start that is under way; whoever ends waits for it. */
  #starting: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(server: PrivateServer, isJson: boolean) {
    this.#server = server;
    this.#isJson = isJson;
    this.#lost = new Promise((_, reject) => (this.#giveUp = reject));
    // Whoever does not wait just now must not be killed by it.
    this.#lost.catch(() => undefined);
    server.onDeath((death) => {
      this.#died(death);
    });
  }

  /** The work's outcome; throws `NATS_SERVER_FAILED` once the server is given up. */
  or<T>(work: Promise<T>): Promise<T> {
    return Promise.race([work, this.#lost]);
  }

  /** From now on the server may end. */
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
      const next = isLast ? 'It is given up' : 'It is started again, with its data';
      return [`${end}. ${next}. Its last words:`, ...lastWords.map((line) => `  ${line}`)].join('\n');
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
    const pauseMs = failures === 0 ? 0 : backoffMs({ ...PAUSE, failures, chance: realRandom.next() });
    this.#timer = setTimeout(() => {
      this.#starting = this.#start();
    }, pauseMs);
  }

  async #start(): Promise<void> {
    try {
      await this.#server.restart();
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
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
    const message = `the nats-server does not stay up (${reason}); what it kept in --dir is still there`;
    this.#giveUp(new ConclaveError('NATS_SERVER_FAILED', message));
  }
}
