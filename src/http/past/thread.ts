/**
 * Computes historical state in a worker thread, so that the server stays responsive. The worker starts on demand. This file is
 * both the client and the worker's entry point. The worker reads the ledger through the main thread, because credentials may be
 * functions, which cannot cross threads.
 */
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Clock } from '../../ports.ts';
import { Timeout } from '../../runtime/reads/index.ts';
import { Past } from '../../runtime/reads/past/past.ts';
import type { PastSource } from '../../runtime/reads/past/source.ts';
import { PAST_IDLE_MS, PAST_QUESTIONS_MAX } from '../requests/limits.ts';
import { PortCalls } from './port-calls.ts';

/** The `workerData` that identifies this file's worker. */
interface Role {
  readonly role: typeof ROLE;
  readonly fleet: string;
}

const ROLE = 'conclave-past';
interface Running {
  readonly worker: Worker;
  readonly calls: PortCalls<Past>;
}

export interface PastThreadOptions {
  readonly source: PastSource;
  readonly fleet: string;
  readonly clock: Clock;
}

export class PastThread {
  readonly #source: PastSource;
  readonly #fleet: string;
  readonly #idle: Timeout;
  #running: Running | null = null;

  constructor({ source, fleet, clock }: PastThreadOptions) {
    this.#source = source;
    this.#fleet = fleet;
    this.#idle = new Timeout(clock);
  }

  /**
   * Starts the worker ahead of an expected query, since starting takes about as long as a short query. If `at` is given, the
   * state after that entry is also computed and cached.
   */
  prepare(at: number | null): void {
    this.#running ??= this.#start();
    this.#endWhenIdle();
    // Ignore errors here: the real query will report them.
    if (at !== null) this.look({ at }, 'status', null).catch(() => undefined);
  }

  /** Queries historical state. This and the next three methods throw `LIMIT_REACHED`, `LEDGER_BROKEN` or `NO_NATS`. */
  readonly look = this.#remote('look');
  readonly history = this.#remote('history');
  readonly events = this.#remote('events');
  readonly entries = this.#remote('entries');

  async close(): Promise<void> {
    await this.#running?.worker.terminate();
    this.#idle.clear();
  }

  #remote<Name extends keyof Past>(method: Name): Past[Name] {
    return ((...args: unknown[]) => this.#ask(method, args)) as Past[Name];
  }

  async #ask(method: keyof Past, args: unknown[]): Promise<unknown> {
    const { calls } = (this.#running ??= this.#start());
    if (calls.waiting >= PAST_QUESTIONS_MAX)
      throw new ConclaveError(
        'LIMIT_REACHED',
        `${PAST_QUESTIONS_MAX} historical queries are already waiting`,
      );
    try {
      return await calls.ask(method, args);
    } finally {
      this.#endWhenIdle();
    }
  }

  /** Restarts the idle timer that ends the worker. */
  #endWhenIdle(): void {
    this.#idle.clear();
    const running = this.#running;
    if (running === null) return;
    this.#idle.set(PAST_IDLE_MS, () => {
      if (running !== this.#running || running.calls.waiting > 0) return;
      this.#running = null;
      void running.worker.terminate();
    });
  }

  #start(): Running {
    const role: Role = { role: ROLE, fleet: this.#fleet };
    const worker = new Worker(new URL(import.meta.url), { workerData: role });
    const calls = new PortCalls<Past>(worker, this.#source);
    const end = (error: Error): void => {
      if (this.#running?.worker === worker) this.#running = null;
      calls.end(error);
    };
    worker.on('error', (cause) => {
      end(new ConclaveError('INTERNAL', `cannot rebuild the historical state: ${cause.message}`, { cause }));
    });
    worker.on('exit', () => end(new ConclaveError('CLOSED', 'the server is closing')));
    return { worker, calls };
  }
}

function isOurs(data: unknown): data is Role {
  return typeof data === 'object' && data !== null && 'role' in data && data.role === ROLE;
}

if (parentPort !== null && isOurs(workerData)) {
  const remote = <Name extends Exclude<keyof PastSource, 'log'>>(method: Name): Required<PastSource>[Name] =>
    ((...args: unknown[]) => calls.ask(method, args)) as Required<PastSource>[Name];
  const source: PastSource = {
    ends: remote('ends'),
    snapshots: remote('snapshots'),
    snapshot: remote('snapshot'),
    entry: remote('entry'),
    entries: remote('entries'),
    message: remote('message'),
  };
  const calls = new PortCalls<PastSource>(parentPort, new Past({ source, fleet: workerData.fleet }));
}
