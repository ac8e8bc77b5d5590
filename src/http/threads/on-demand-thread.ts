/** A worker thread that starts with its first call, and ends when it has been idle. One that has failed is started again by the next call. */
import { Worker } from 'node:worker_threads';
import { ConclaveError } from '../../domain/base/errors.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { Clock } from '../../ports.ts';
import { Timeout } from '../../runtime/reads/index.ts';
import { PortCalls } from './port-calls.ts';

interface Options {
  /** Its entry point, and its `workerData`. */
  readonly url: URL;
  readonly data: object;
  /** Completes "cannot …". */
  readonly job: string;
  /** Serves the worker's calls. */
  readonly local: object;
  readonly clock: Clock;
  readonly idleMs: number;
}

interface Running<Remote> {
  readonly worker: Worker;
  readonly calls: PortCalls<Remote>;
}

export class OnDemandThread<Remote> {
  readonly #options: Options;
  #running: Running<Remote> | null = null;
  readonly #idle: Timeout;

  constructor(options: Options) {
    this.#options = options;
    this.#idle = new Timeout(options.clock);
  }

  /** Number of pending calls. */
  get waiting(): number {
    return this.#running?.calls.waiting ?? 0;
  }

  /** Starts the worker ahead of an expected call. */
  prepare(): void {
    this.#running ??= this.#start();
    this.#endWhenIdle();
  }

  async ask(method: keyof Remote & string, args: unknown[]): Promise<unknown> {
    try {
      return await (this.#running ??= this.#start()).calls.ask(method, args);
    } finally {
      this.#endWhenIdle();
    }
  }

  /** Ends the worker, and fails its pending calls with this error. The next call starts another. */
  end(why: Error): void {
    const running = this.#running;
    this.#running = null;
    running?.calls.end(why);
    void running?.worker.terminate();
  }

  async close(): Promise<void> {
    await this.#running?.worker.terminate();
    this.#idle.clear();
  }

  /** Restarts the idle timer that ends the worker. */
  #endWhenIdle(): void {
    this.#idle.clear();
    const running = this.#running;
    if (running === null) return;
    this.#idle.set(this.#options.idleMs, () => {
      if (running !== this.#running || running.calls.waiting > 0) return;
      this.#running = null;
      void running.worker.terminate();
    });
  }

  #start(): Running<Remote> {
    const { url, data, job, local } = this.#options;
    // Turbopack takes `new Worker(url)` for an import of every file in the package's folder, and then fails on the declarations.
    const worker = Reflect.construct(Worker, [url, { workerData: data }]);
    const calls = new PortCalls<Remote>(worker, local);
    const end = (error: Error): void => {
      if (this.#running?.worker === worker) this.#running = null;
      calls.end(error);
    };
    worker.on('error', (cause) =>
      end(new ConclaveError('INTERNAL', `cannot ${job}: ${errorMessage(cause)}`, { cause })),
    );
    worker.on('exit', () => end(new ConclaveError('CLOSED', 'the server is closing')));
    return { worker, calls };
  }
}
