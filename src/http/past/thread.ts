/**
 * Computes historical state in a worker thread, so that the server stays responsive. The worker starts on demand. This file is
 * both the client and the worker's entry point. The worker reads the ledger through the main thread, because credentials may be
 * functions, which cannot cross threads.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Clock } from '../../ports.ts';
import { Past } from '../../runtime/reads/past/past.ts';
import type { PastSource } from '../../runtime/reads/past/source.ts';
import { PAST_IDLE_MS, PAST_QUESTIONS_MAX } from '../requests/limits.ts';
import { OnDemandThread } from '../threads/on-demand-thread.ts';
import { PortCalls } from '../threads/port-calls.ts';

/** The `workerData` that identifies this file's worker. */
interface Role {
  readonly role: typeof ROLE;
  readonly fleet: string;
}

const ROLE = 'conclave-past';

export interface PastThreadOptions {
  readonly source: PastSource;
  readonly fleet: string;
  readonly clock: Clock;
}

export class PastThread {
  readonly #thread: OnDemandThread<Past>;

  constructor({ source, fleet, clock }: PastThreadOptions) {
    const data: Role = { role: ROLE, fleet };
    const worker = { url: new URL(import.meta.url), data, job: 'rebuild the historical state' };
    this.#thread = new OnDemandThread({ ...worker, local: source, clock, idleMs: PAST_IDLE_MS });
  }

  /**
   * Starts the worker ahead of an expected query, since starting takes about as long as a short query. If `at` is given, the
   * state after that entry is also computed and cached.
   */
  prepare(at: number | null): void {
    this.#thread.prepare();
    // Ignore errors here: the real query will report them.
    if (at !== null) this.look({ at }, 'status', null).catch(() => undefined);
  }

  /** Queries historical state. This and the next three methods throw `LIMIT_REACHED`, `LEDGER_BROKEN` or `NO_NATS`. */
  readonly look = this.#remote('look');
  readonly history = this.#remote('history');
  readonly events = this.#remote('events');
  readonly entries = this.#remote('entries');

  /** Drops everything that the worker has read and computed. */
  forget(): void {
    this.#thread.end(new ConclaveError('TIMEOUT', 'the ledger was restored during the query; ask again'));
  }

  close(): Promise<void> {
    return this.#thread.close();
  }

  #remote<Name extends keyof Past>(method: Name): Past[Name] {
    return ((...args: unknown[]) => this.#ask(method, args)) as Past[Name];
  }

  async #ask(method: keyof Past, args: unknown[]): Promise<unknown> {
    if (this.#thread.waiting >= PAST_QUESTIONS_MAX)
      throw new ConclaveError(
        'LIMIT_REACHED',
        `${PAST_QUESTIONS_MAX} historical queries are already waiting`,
      );
    return await this.#thread.ask(method, args);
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
    coldRow: remote('coldRow'),
  };
  const calls = new PortCalls<PastSource>(parentPort, new Past({ source, fleet: workerData.fleet }));
}
