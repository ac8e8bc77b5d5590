/**
 * The past is made in a thread of its own, which starts with the first question or shortly before it: the server goes on
 * answering meanwhile.
 * This file is both sides: who asks, and what runs there. The thread asks back for what the ledger holds.
 */
import { parentPort, Worker, workerData } from 'node:worker_threads';
import { ConclaveError } from '../../domain/model/errors.ts';
import type { Clock, TimerHandle } from '../../ports.ts';
import { Past } from '../../runtime/reads/past/past.ts';
import type { PastSource } from '../../runtime/reads/past/source.ts';
import { PAST_IDLE_MS, PAST_QUESTIONS_MAX } from '../requests/limits.ts';
import { PortCalls } from './port-calls.ts';

/** What a thread of ours is started with. */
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
  readonly #clock: Clock;
  #running: Running | null = null;
  #idle: TimerHandle | null = null;

  constructor({ source, fleet, clock }: PastThreadOptions) {
    this.#source = source;
    this.#fleet = fleet;
    this.#clock = clock;
  }

  /**
   * Somebody will ask soon: starts the thread, which takes about as long as a short answer. `at`: the entry that they will ask
   * for, if that is known; the fleet after it is made meanwhile, and kept.
   */
  prepare(at: number | null): void {
    this.#running ??= this.#start();
    this.#endWhenIdle();
    // Whoever asks will hear what is wrong with it.
    if (at !== null) this.look({ at }, 'status', null).catch(() => undefined);
  }

  /** What there was to see. Throws `LIMIT_REACHED`, `LEDGER_BROKEN`, `NO_NATS`, as all of these do. */
  readonly look = this.#remote('look');
  readonly history = this.#remote('history');
  readonly entries = this.#remote('entries');

  async close(): Promise<void> {
    await this.#running?.worker.terminate();
    if (this.#idle !== null) this.#clock.clearTimeout(this.#idle);
  }

  #remote<Name extends keyof Past>(method: Name): Past[Name] {
    return ((...args: unknown[]) => this.#ask(method, args)) as Past[Name];
  }

  async #ask(method: keyof Past, args: unknown[]): Promise<unknown> {
    const { calls } = (this.#running ??= this.#start());
    if (calls.waiting >= PAST_QUESTIONS_MAX)
      throw new ConclaveError('LIMIT_REACHED', `${PAST_QUESTIONS_MAX} questions about the past wait already`);
    try {
      return await calls.ask(method, args);
    } finally {
      this.#endWhenIdle();
    }
  }

  /** Unless somebody asks again. */
  #endWhenIdle(): void {
    if (this.#idle !== null) this.#clock.clearTimeout(this.#idle);
    this.#idle = null;
    const running = this.#running;
    if (running === null) return;
    this.#idle = this.#clock.setTimeout(() => {
      if (running !== this.#running || running.calls.waiting > 0) return;
      this.#running = null;
      void running.worker.terminate();
    }, PAST_IDLE_MS);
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
      end(new ConclaveError('INTERNAL', `the past could not be made: ${cause.message}`, { cause }));
    });
    worker.on('exit', () => {
      end(new ConclaveError('CLOSED', 'the server is closing'));
    });
    return { worker, calls };
  }
}

function isOurs(data: unknown): data is Role {
  return typeof data === 'object' && data !== null && 'role' in data && data.role === ROLE;
}

if (parentPort !== null && isOurs(workerData)) {
  const remote = <Name extends keyof PastSource>(method: Name): PastSource[Name] =>
    ((...args: unknown[]) => calls.ask(method, args)) as PastSource[Name];
  const source: PastSource = {
    ends: remote('ends'),
    snapshots: remote('snapshots'),
    snapshot: remote('snapshot'),
    entries: remote('entries'),
  };
  const calls = new PortCalls<PastSource>(parentPort, new Past({ source, fleet: workerData.fleet }));
}
